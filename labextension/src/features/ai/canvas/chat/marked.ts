/** The chat's Markdown lexer (marked). The canvas loads it only lazily, through `extras`. */

import { Lexer } from 'marked';
import type { ChatExtras } from './lexer.js';

export const lexMarkdown: ChatExtras['lexMarkdown'] = text =>
  new Lexer({ gfm: true, breaks: true }).lex(text);
