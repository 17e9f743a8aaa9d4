/** Adds the chat's Markdown lexer to the editor's lazily loaded bundle. */

import type { ChatExtras } from '../canvas/chat/lexer.js';
import { lexMarkdown } from '../canvas/chat/marked.js';

export default { lexMarkdown } satisfies ChatExtras;
