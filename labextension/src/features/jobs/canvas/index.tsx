/** The Schedule command, and the form and links of notebook nodes. */

import { reasonOf } from '../../../model/reason.js';
import type { EditorCommand, Scope } from '../../../canvas/commands/command.js';
import type { CanvasFeature } from '../../../canvas/features.js';
import { afterForms } from '../../../canvas/form/openForms.js';
import { isBatch } from '../model/batch.js';
import { NotebookLinks, OPEN_COMMANDS } from './notebookLinks.js';
import { NotebookParameters } from './NotebookParameters.js';
import { ScheduleDialog } from './ScheduleDialog.js';

async function schedule({ host, live, ui }: Scope): Promise<void> {
  try {
    const isOpen = await host.schedule?.();
    if (isOpen === false) ui.set({ dialog: { kind: 'feature', render: () => <ScheduleDialog /> } });
  } catch (error) {
    live.say('error', reasonOf(error));
  }
}

const SCHEDULE: EditorCommand = {
  id: 'schedule',
  label: 'Schedule…',
  group: 'Flow',
  icon: 'clock',
  button: { text: 'Schedule', essential: true },
  menus: ['pane', 'tab', 'toolbar'],
  submenu: 'for-tab',
  offered: ({ host }) => host.schedule !== undefined && host.capabilities.schedule !== false,
  run: scope => {
    afterForms(scope, () => void schedule(scope));
  }
};

function showsBatch({ snapshot, palette }: Scope): boolean {
  return isBatch(snapshot.entries, palette);
}

export default {
  controls: { list: NotebookParameters },
  slots: { nodeFooters: [NotebookLinks] },
  commands: [
    { before: 'stop', items: [SCHEDULE] },
    { before: 'peek', items: OPEN_COMMANDS }
  ],
  // Deploy is between these two places
  buttons: [
    { after: 'stop', items: [{ id: SCHEDULE.id, when: showsBatch }] },
    { before: 'record', items: [{ id: SCHEDULE.id, when: scope => !showsBatch(scope) }] }
  ]
} satisfies CanvasFeature;
