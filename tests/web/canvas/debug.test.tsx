import { act, fireEvent, render, screen, waitFor, within } from '@testing-library/react';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { FlowEditor } from '../../../labextension/src/canvas/FlowEditor.js';
import type { Host } from '../../../labextension/src/canvas/host.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import { parseFrame } from '../../../labextension/src/model/frames.js';
import { Live } from '../../../labextension/src/model/live.js';
import { askedHost, type Answers } from '../askedHost.js';
import { ENTRIES, PALETTE } from '../samples.js';

let live: Live;
let host: Host;

function show(answers: Answers = {}): void {
  const doc = new FlowDoc();
  doc.load(JSON.stringify(ENTRIES));
  live = new Live(callback => {
    callback();
  });
  host = askedHost(answers);
  render(<FlowEditor store={doc} live={live} palette={PALETTE} host={host} dark={false} />);
  fireEvent.click(screen.getByTestId('tool-debug'));
}

function tell(events: readonly unknown[], more: object = {}): void {
  const frame = parseFrame({ kind: 'live', nodes: {}, events, ...more });
  if (!frame) throw new Error('not a frame');
  act(() => {
    live.take(frame);
  });
}

const debug = (value: unknown, more: object = {}) => ({
  kind: 'debug',
  node: 'b',
  name: 'Beta',
  property: 'payload',
  value,
  ref: 1,
  time: 1,
  ...more
});
const log = (level: string, text: string) => ({ kind: 'log', level, node: 'a', text, time: 1 });
const lines = () => screen.queryAllByTestId(/^(debug-message|log-line)$/);

describe('the debug panel', () => {
  beforeEach(() => {
    show({
      'value.get': ({ path, start, count }) =>
        Array.isArray(path) && path[0] === 'msg'
          ? { $vgd: 'object', size: 2, start: { payload: 1, topic: 'whole' } }
          : {
              $vgd: 'array',
              size: 120,
              from: start ?? 0,
              start: Array.from({ length: Number(count) }, () => 100)
            },
      'value.bundle': () => ({ 'image/png': 'iVBO' })
    });
  });

  it('filters by text, by level and by node', () => {
    tell([debug('apple'), debug('pear', { node: 'a', name: 'Alpha' }), log('error', 'apple pie')]);
    fireEvent.change(screen.getByTestId('debug-filter'), { target: { value: 'apple' } });
    expect(lines()).toHaveLength(2);
    fireEvent.click(screen.getByTestId('debug-level-error'));
    expect(lines()).toHaveLength(1);
    fireEvent.change(screen.getByTestId('debug-filter'), { target: { value: '' } });
    fireEvent.click(within(lines()[1] as HTMLElement).getByTestId('filter-node'));
    expect(lines().map(line => line.textContent)).toEqual([expect.stringContaining('pear')]);
    fireEvent.change(screen.getByTestId('debug-nodes'), { target: { value: 'all' } });
    expect(lines()).toHaveLength(2);
  });

  it('hides nothing by a node that is gone', () => {
    tell([debug('apple'), debug('pear', { node: 'a', name: 'Alpha' })]);
    fireEvent.click(screen.getByTestId('node-a'));
    expect(lines()).toHaveLength(1);
    fireEvent.keyDown(screen.getByTestId('flow-editor'), { key: 'Delete' });
    expect(screen.queryByTestId('node-a')).toBeNull();
    expect(lines()).toHaveLength(2);
  });

  it('shows the messages of the node that is selected, from its menu', () => {
    tell([debug('one'), debug('two', { node: 'a' })]);
    fireEvent.contextMenu(screen.getByTestId('node-a'));
    fireEvent.click(screen.getByTestId('menu-for-run'));
    fireEvent.click(screen.getByTestId('menu-messages-of-node'));
    expect(lines().map(line => line.textContent)).toEqual([expect.stringContaining('two')]);
  });

  it('shows the messages of a node that is clicked, and all after a click beside it', () => {
    tell([debug(1), log('warn', 'of a')]);
    fireEvent.click(screen.getByTestId('node-b'));
    expect(lines()).toHaveLength(1);
    expect(screen.getByTestId<HTMLSelectElement>('debug-nodes').value).toBe('b');
    fireEvent.click(screen.getByTestId('stage'));
    expect(lines()).toHaveLength(2);
  });

  it('pauses with what is shown and says how many wait', () => {
    tell([debug('one')]);
    fireEvent.click(screen.getByTestId('tool-pause-messages'));
    tell([debug('two'), debug('three')]);
    expect(lines()).toHaveLength(1);
    expect(screen.getByTestId('debug-dropped').textContent).toContain('New messages waiting: 2.');
    fireEvent.click(screen.getByTestId('tool-pause-messages'));
    expect(lines()).toHaveLength(3);
  });

  it('says how many came too fast to be shown', () => {
    tell([debug('one')], { dropped: 900 });
    tell([], { dropped: 100 });
    expect(screen.getByTestId('debug-dropped').textContent).toContain(
      '1000 more arrived too quickly'
    );
    fireEvent.click(screen.getByTestId('tool-clear-messages'));
    expect(screen.queryByTestId('debug-dropped')).toBeNull();
  });

  it('draws only what is in sight of thousands of messages', () => {
    tell(Array.from({ length: 4000 }, (_, number) => debug(number)));
    expect(lines().length).toBeGreaterThan(5);
    expect(lines().length).toBeLessThan(100);
  });

  it('asks for more of a long list when it is wanted', async () => {
    const start = Array.from({ length: 40 }, (_, number) => number);
    tell([debug({ $vgd: 'array', size: 120, start })]);
    const asked = (from: number, count: number): void => {
      const args = { ref: 1, path: ['value'], start: from, count };
      expect(host.ask).toHaveBeenCalledWith('value.get', args);
    };
    fireEvent.click(screen.getByText('array[120]'));
    asked(40, 10);
    fireEvent.click(await screen.findByText('70 more…'));
    asked(50, 50);
    expect(await screen.findAllByText('100')).not.toHaveLength(0);
  });

  it('shows the complete message on demand', async () => {
    tell([debug(1)]);
    fireEvent.click(screen.getByTestId('whole-message'));
    expect(await screen.findByText('"whole"')).toBeTruthy();
  });

  it('draws pictures that the run keeps', async () => {
    tell([debug({ $vgd: 'buffer', size: 9, start: [137], mime: 'image/png' })]);
    const line = await screen.findByTestId('debug-message');
    await waitFor(() => {
      expect(line.querySelector('img')?.src).toContain('data:image/png;base64,iVBO');
    });
  });

  it('copies the path and the whole value', async () => {
    const writeText = vi.fn(() => Promise.resolve());
    Object.defineProperty(navigator, 'clipboard', { value: { writeText }, configurable: true });
    tell([debug({ rows: [5] })]);
    fireEvent.click(screen.getByText('object'));
    fireEvent.click(screen.getByText('array[1]'));
    const row = screen.getByText('5').parentElement as HTMLElement;
    fireEvent.click(within(row).getByTestId('copy-path'));
    fireEvent.click(within(row).getByTestId('copy-value'));
    await waitFor(() => {
      expect(writeText.mock.calls).toEqual([['msg.payload.rows[0]'], ['5']]);
    });
  });

  it('keeps a pinned value in sight when the messages are cleared', () => {
    tell([debug(42)]);
    fireEvent.click(screen.getByTestId('pin-value'));
    fireEvent.click(screen.getByTestId('tool-clear-messages'));
    expect(screen.getByTestId('pinned-values').textContent).toContain('msg.payload: 42');
    fireEvent.click(screen.getByLabelText('Unpin msg.payload'));
    expect(screen.queryByTestId('pinned-values')).toBeNull();
  });
});

describe('the overlay of a run', () => {
  beforeEach(() => {
    show();
  });

  it('shows rate and latency below a node, and its share of the time as a heat map', () => {
    const a = {
      rate: 1234,
      p50_us: 8,
      p99_us: 4200,
      timed: 100,
      cpu_share: 0.01,
      time_share: 0.62,
      ports: [{ rate: 1234 }]
    };
    const textAfter = (timed: number): string => {
      tell([], { metrics: { a: { ...a, timed } } });
      return screen.getByTestId('figures-a').textContent;
    };
    expect([textAfter(19), textAfter(99)]).toEqual(['1234/s', '1234/sp50 8 µs']);
    tell([], { metrics: { a } });
    expect(screen.getByTestId('figures-a').textContent).toBe('1234/sp50 8 µsp99 4.2 ms');
    expect(screen.getByTestId('heat-a').textContent).toBe('62%');
    const editor = screen.getByTestId('flow-editor');
    expect(editor.dataset['heat']).toBeUndefined();
    fireEvent.keyDown(editor, { key: 'F1' });
    const search = screen.getByTestId('chooser-search');
    fireEvent.change(search, { target: { value: 'heat' } });
    fireEvent.keyDown(search, { key: 'Enter' });
    expect(editor.dataset['heat']).toBe('');
  });
});

describe('a list of rows of any height', () => {
  it('draws a row that is much taller than it was thought to be', () => {
    show();
    tell([debug('one')]);
    const list = screen.getByTestId('debug-panel');
    Object.defineProperties(list, {
      scrollHeight: { get: () => 5000 },
      clientHeight: { get: () => 300 }
    });
    list.scrollTop = 4700;
    fireEvent.scroll(list);
    expect(lines()).toHaveLength(1);
  });
});

describe('errors and warnings', () => {
  beforeEach(() => {
    show();
  });
  const log = (level: string, text: string) => ({ kind: 'log', level, node: 'a', text, time: 1 });
  const status = { fill: 'green', shape: 'dot', text: '400 rows' };
  const shown = () => [
    screen.getByTestId('status-a').textContent,
    screen.getByTestId('status-a').querySelector('i')?.dataset['fill'],
    screen.getByTestId('run-state').dataset['failed']
  ];

  it('are never green, until the node works again', () => {
    act(() => {
      live.take({ ...live.state(), running: true });
    });
    tell([], { nodes: { a: { received: 1, sent: [1], errors: 0, status } } });
    expect(shown()).toEqual(['400 rows', 'green', 'false']);
    tell([log('error', 'No such file')], { nodes: { a: { received: 2, sent: [1], errors: 1 } } });
    expect(shown()).toEqual(['No such file', 'red', 'true']);
    expect(screen.getByTestId('failed-nodes').textContent).toBe('“Alpha” failed');
    expect(screen.getByTestId('log-line').querySelector('i')?.style.background).toContain('error');
    tell([], { nodes: { a: { received: 3, sent: [2], errors: 1 } } });
    expect(shown()).toEqual(['400 rows', 'green', 'false']);
  });

  it('take one line when a warning repeats', () => {
    tell([log('warn', 'n/a'), log('warn', 'other'), log('warn', 'n/a')]);
    tell([log('warn', 'n/a')]);
    const [first, ...others] = screen.getAllByTestId('log-line');
    expect(first?.textContent).toContain('3 times');
    expect(others).toHaveLength(1);
  });
});
