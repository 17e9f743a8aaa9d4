/** The commands that import and export a flow. */

import type { EditorCommand } from './command.js';

export const FLOW: readonly EditorCommand[] = [
  {
    id: 'import-flow',
    label: 'Import flow…',
    group: 'Flow',
    icon: 'import',
    keys: ['Mod+I'],
    menus: ['pane', 'tab', 'toolbar'],
    edits: true,
    run: ({ ui }) => {
      ui.set({ dialog: { kind: 'import', text: '' } });
    }
  },
  {
    id: 'export-flow',
    label: 'Export flow…',
    group: 'Flow',
    icon: 'export',
    keys: ['Mod+E'],
    menus: ['pane', 'node', 'tab', 'group', 'toolbar'],
    run: ({ ui }) => {
      ui.set({ dialog: { kind: 'export' } });
    }
  }
];
