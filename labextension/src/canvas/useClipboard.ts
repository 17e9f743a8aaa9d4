/** Handles the browser's copy, cut and paste events with Node-RED JSON. */

import type { ClipboardEvent } from 'react';
import type { Scope } from './commands/command.js';
import { copiedText, paste } from './commands/clipboard.js';
import { isTyping } from './shortcuts.js';

export interface ClipboardHandlers {
  readonly onCopy: (event: ClipboardEvent) => void;
  readonly onCut: (event: ClipboardEvent) => void;
  readonly onPaste: (event: ClipboardEvent) => void;
}

export function clipboardHandlers(scope: () => Scope): ClipboardHandlers {
  const copy = (event: ClipboardEvent): void => {
    const now = scope();
    const nothing = now.graph.selected.size === 0;
    if (isTyping(event.target) || nothing || window.getSelection()?.toString()) return;
    event.clipboardData.setData('text/plain', copiedText(now));
    event.preventDefault();
    event.stopPropagation();
    if (event.type === 'cut') now.actions.remove();
  };
  return {
    onCopy: copy,
    onCut: copy,
    onPaste: event => {
      if (isTyping(event.target)) return;
      event.stopPropagation();
      paste(scope(), event.clipboardData.getData('text/plain'));
    }
  };
}
