/** The chat widget for cell outputs, loaded by `loader.ts`; see `notebook/chat_widget.py`. */

import { createRoot } from 'react-dom/client';
import './style.css';
import { RequestClient } from '../../../canvas/requestClient.js';
import { Chat, createChatStore } from '../canvas/chat/Chat.js';
import { LexerContext } from '../canvas/chat/lexer.js';
import { lexMarkdown } from '../canvas/chat/marked.js';
import type { AskChat } from '../model/chat/turn.js';
import { isObject, textOf } from '../../../model/entry.js';
import { listen, numberTrait, type WidgetModel } from '../../../widget/model.js';
import { isDark, onThemeChange } from '../../../widget/theme.js';

const WAIT_S = 2;

interface Props {
  readonly model: WidgetModel;
  readonly signal: AbortSignal;
  readonly el: HTMLElement;
}

function render({ model, el, signal }: Props): () => void {
  const requests = new RequestClient(frame => {
    try {
      model.send(frame);
      return true;
    } catch {
      return false; // a comm whose kernel is gone throws
    }
  });
  const ask: AskChat = (name, args = {}) => requests.ask('chat', { name, args });
  let ofKernel = ''; // not echoed to the kernel, whose code may have switched conversations since
  const store = createChatStore({
    ask,
    waitS: WAIT_S,
    onShown: conversation => {
      if (conversation === ofKernel) return;
      ofKernel = conversation;
      void store.attempt(() => ask('shown', { conversation }));
    }
  });
  const open = (conversation: unknown): Promise<void> => {
    ofKernel = textOf(conversation);
    return store.open(ofKernel);
  };
  const receive = (frame: unknown): void => {
    if (requests.take(frame) || !isObject(frame) || frame['kind'] !== 'open') return;
    void open(frame['conversation']);
  };
  listen(model, ['msg:custom'], receive, signal);
  listen(model, ['comm:close'], requests.lose.bind(requests), signal);
  void store.attempt(() => ask('present').then(open));

  const box = el.appendChild(document.createElement('div'));
  box.className = 'vgd-editor vgd-chat-cell';
  box.style.height = `${numberTrait(model, 'height', 480)}px`;
  const colour = (): void => {
    box.dataset['theme'] = isDark() ? 'dark' : 'light';
  };
  colour();
  onThemeChange(colour, signal);
  const saveCase = (name: string, live: boolean): Promise<unknown> =>
    ask('add_case', { name, live });
  const root = createRoot(box);
  root.render(
    <LexerContext.Provider value={lexMarkdown}>
      <Chat store={store} saveCase={model.get('has_flow') ? saveCase : undefined} />
    </LexerContext.Provider>
  );
  return () => {
    store.close();
    root.unmount();
    box.remove();
  };
}

export default (): { initialize(): void; render: typeof render } => ({
  initialize: () => undefined,
  render
});
