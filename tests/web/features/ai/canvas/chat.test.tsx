import { render } from '@testing-library/react';
import { describe, expect, it } from 'vitest';
import { AnswerText } from '../../../../../labextension/src/features/ai/canvas/chat/AnswerText.js';
import { LexerContext } from '../../../../../labextension/src/features/ai/canvas/chat/lexer.js';
import { lexMarkdown } from '../../../../../labextension/src/features/ai/canvas/chat/marked.js';
import { ChatStore } from '../../../../../labextension/src/features/ai/model/chat/store.js';
import {
  costText,
  parseTurn,
  type AskChat
} from '../../../../../labextension/src/features/ai/model/chat/turn.js';
import type { Json } from '../../../../../labextension/src/model/entry.js';

const drawn = (text: string): HTMLElement =>
  render(
    <LexerContext.Provider value={lexMarkdown}>
      <AnswerText text={text} />
    </LexerContext.Provider>
  ).container;

describe('what a model wrote', () => {
  it.each([
    '<script>alert(1)</script>',
    'a <img src=x onerror=alert(1)> b',
    '<iframe src="https://example.org"></iframe>',
    '<style>p { color: red }</style>'
  ])('stays text: %s', text => {
    const page = drawn(text);
    expect(page.textContent).toBe(text);
    expect(page.querySelector('script, img, iframe, style')).toBeNull();
  });

  it('links only to the web and to mailboxes, and loads no image', () => {
    const page = drawn(
      '[a](javascript:alert(1)) [b](/api/x) [c](//example.org) [d](data:text/html,x) ' +
        '![e][pixel] <mailto:a@example.org>\n\n[pixel]: https://example.org/?secret'
    );
    const links = [...page.querySelectorAll('a')].map(link => link.getAttribute('href'));
    expect(links).toEqual(['https://example.org/?secret', 'mailto:a@example.org']);
    expect(page.querySelector('img')).toBeNull();
  });

  it('keeps names, signs and code as they were written', () => {
    expect(drawn('snake_case_name, 1 < 2 & R&amp;D, `a &amp; <b>`').textContent).toBe(
      'snake_case_name, 1 < 2 & R&D, a &amp; <b>'
    );
    expect(drawn('```js\nlet unfinished').querySelector('pre')?.textContent).toBe('let unfinished');
  });

  it('is shown however deeply it is nested', () => {
    expect(drawn(`${'>'.repeat(20_000)} deep`).textContent).toContain('deep');
  });
});

it('says what is known of the cost', () => {
  const cost = (usage: object): string => costText(parseTurn({ usage, seconds: 1.26 }));
  expect(cost({})).toBe('1.3 s');
  expect(cost({ input_tokens: 1200, output_tokens: 34, cost: 0.00123 })).toBe(
    '1,234 tokens · $0.0012 · 1.3 s'
  );
  expect(cost({ input_tokens: 5, cost: 0.007, is_estimate: true })).toBe(
    'about 5 tokens · about $0.007 · 1.3 s'
  );
  expect(cost({ cost: 1e-7 })).toBe('< $0.00001 · 1.3 s');
});

describe('the store of a chat', () => {
  const turn = { id: 't', conversation: 'c', revision: 1, state: 'working' };
  const storeOf = (ask: AskChat): ChatStore =>
    new ChatStore({ ask, waitS: 0, pause: () => Promise.resolve() });

  it('goes on following an answer after the connection was lost', async () => {
    const answers = [turn, null, { ...turn, revision: 2, state: 'done', answer: 'Hi' }];
    const store = storeOf(() => {
      const answer = answers.shift();
      return answer ? Promise.resolve(answer) : Promise.reject(new Error('lost'));
    });
    const problems = new Set<string>();
    store.subscribe(() => problems.add(store.getSnapshot().problem));
    await store.say('Hello', '');
    await expect.poll(() => store.getSnapshot().turns[0]?.answer).toBe('Hi');
    expect([[...problems], store.getSnapshot().problem]).toEqual([['', 'lost'], '']);
  });

  it('does not put a late answer into the conversation that was opened meanwhile', async () => {
    let accept: (value: Json) => void = () => undefined;
    const late = new Promise<Json>(resolve => (accept = resolve));
    const store = storeOf(name => (name === 'say' ? late : Promise.resolve({})));
    const saying = store.say('Hello', '');
    await store.open('');
    accept(turn);
    await saying;
    expect(store.getSnapshot()).toMatchObject({ conversation: '', turns: [], isSending: false });
  });
});
