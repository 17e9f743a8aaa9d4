/** The copy, cut and paste commands. Their shortcuts are browser events (`useClipboard`). */

import { migrated } from '../../model/version.js';
import { clipboardText } from '../../model/clipboard.js';
import { isObject } from '../../model/entry.js';
import { readFlowText, secretsOf } from '../../model/importFlow.js';
import { rememberCopied, trusted } from '../copiedSecrets.js';
import { reasonOf } from '../../model/reason.js';
import { hasNodes, type EditorCommand, type Scope } from './command.js';

/** The last copied text, for browsers that block reading the clipboard. */
let lastCopied = '';

/** Serializes the selection and saves it as the fallback for a paste. */
export function copiedText({ actions }: Scope): string {
  const entries = actions.copiedEntries();
  rememberCopied(entries);
  lastCopied = clipboardText(entries);
  return lastCopied;
}

async function write(scope: Scope): Promise<boolean> {
  const text = copiedText(scope);
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    scope.live.say(
      'info',
      'The browser blocks clipboard access from menus, so you can paste only in this editor. To paste in another ' +
        'window, press Ctrl+C.'
    );
  }
  return true;
}

async function read(scope: Scope): Promise<void> {
  let text = lastCopied;
  try {
    text = await navigator.clipboard.readText();
  } catch {
    if (!lastCopied) {
      scope.live.say(
        'warn',
        'The browser blocks clipboard access from menus. Press Ctrl+V to paste.'
      );
      return;
    }
  }
  paste(scope, text);
}

/** Whether the `imported` policy would sandbox a flow. True if that is unknown. */
function needsSandbox({ host }: Scope): Promise<boolean> {
  return host.ask('editor.reach', { flow: [] }).then(
    answer => isObject(answer) && Boolean(answer['sandbox_node']),
    () => true
  );
}

/**
 * Pastes text, or shows why it is not a flow. Text with secrets, or external text that must be
 * sandboxed, goes through the Import dialog.
 */
export function paste(scope: Scope, text: string): void {
  const { actions, live, ui } = scope;
  if (text.trim() === '') {
    live.say('warn', 'Nothing to paste: the clipboard contains no text. Copy some nodes first.');
    return;
  }
  readFlowText(text).then(
    async entries => {
      live.dismiss(); // a paste before this one may have been refused
      const hasSecrets = entries.some(entry => secretsOf(entry).length > 0);
      if (hasSecrets || (text !== lastCopied && (await needsSandbox(scope)))) {
        ui.set({ dialog: { kind: 'import', text } });
      } else actions.paste(trusted(await migrated(entries, scope.palette, scope.host), live));
    },
    (error: unknown) => {
      live.say('warn', reasonOf(error));
    }
  );
}

export const CLIPBOARD: readonly EditorCommand[] = [
  {
    id: 'cut',
    label: 'Cut',
    group: 'Edit',
    icon: 'cut',
    nativeKey: 'Mod+X',
    menus: ['node', 'group'],
    edits: true,
    enabled: hasNodes,
    run: scope => {
      void write(scope).then(() => {
        scope.actions.remove();
      });
    }
  },
  {
    id: 'copy',
    label: 'Copy',
    group: 'Edit',
    icon: 'copy',
    nativeKey: 'Mod+C',
    menus: ['node', 'group'],
    enabled: hasNodes,
    run: scope => {
      void write(scope);
    }
  },
  {
    id: 'paste',
    label: 'Paste',
    group: 'Edit',
    icon: 'paste',
    nativeKey: 'Mod+V',
    menus: ['pane', 'node'],
    edits: true,
    run: scope => {
      void read(scope);
    }
  }
];
