/** The standalone chat page, served by `vgd_kernel/features/ai/nodes/_chat_page.py`. */

import { createRoot } from 'react-dom/client';
import './style.css';
import { Chat, createChatStore } from '../canvas/chat/Chat.js';
import { LexerContext } from '../canvas/chat/lexer.js';
import { lexMarkdown } from '../canvas/chat/marked.js';
import type { AskChat } from '../model/chat/turn.js';
import { isObject, textOf, type Json } from '../../../model/entry.js';
import { isDark, onThemeChange } from '../../../widget/theme.js';

const WAIT_S = 20;
const VISITOR = 'vgd-chat-visitor';
const CONVERSATION = `vgd-chat-conversation:${location.pathname}`;

/** Reads a value, after writing it if one is given; browsers may refuse to store anything. */
function stored(key: string, value?: string): string {
  try {
    if (value !== undefined) localStorage.setItem(key, value);
    return localStorage.getItem(key) ?? '';
  } catch {
    return value ?? '';
  }
}

function newSecret(): string {
  const bytes = [...crypto.getRandomValues(new Uint8Array(24))];
  return bytes.map(byte => byte.toString(16).padStart(2, '0')).join('');
}

const visitor = stored(VISITOR) || stored(VISITOR, newSecret());

const ask: AskChat = async (name, args = {}) => {
  const response = await fetch(location.origin + location.pathname + location.search, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', 'X-Chat-Visitor': visitor },
    body: JSON.stringify({ name, args })
  }).catch(() => {
    throw new Error('Cannot connect to the chat. Check your connection.');
  });
  const answer: unknown = await response.json().catch(() => null);
  if (response.ok && isObject(answer)) return answer['value'] as Json;
  const reason = isObject(answer) ? textOf(answer['error']) : '';
  throw new Error(reason || `The chat is unavailable (HTTP ${response.status}).`);
};

const store = createChatStore({
  ask,
  waitS: WAIT_S,
  onShown: conversation => void stored(CONVERSATION, conversation)
});
store.subscribe(() => {
  document.title = store.getSnapshot().about?.title ?? 'Chat';
});
void store.open(stored(CONVERSATION));

const box = document.body.appendChild(document.createElement('main'));
box.className = 'vgd-editor';
const colour = (): void => {
  box.dataset['theme'] = isDark() ? 'dark' : 'light';
};
colour();
onThemeChange(colour, new AbortController().signal);
createRoot(box).render(
  <LexerContext.Provider value={lexMarkdown}>
    <Chat store={store} />
  </LexerContext.Provider>
);
