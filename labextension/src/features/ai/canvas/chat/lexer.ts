/** The React context for the chat's Markdown lexer, which is large and loaded lazily. */

import type { Token } from 'marked';
import { createContext } from 'react';

export interface ChatExtras {
  readonly lexMarkdown: (text: string) => Token[];
}

/** Without a lexer, answers are shown as plain text. */
export const LexerContext = createContext<ChatExtras['lexMarkdown'] | null>(null);
