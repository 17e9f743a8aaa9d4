/** The Schedule command, and the form and links of notebook nodes. */

import { reasonOf } from '../../../model/reason.js';
import type { EditorCommand, Scope } from '../../../canvas/commands/command.js';
import type { CanvasFeature } from '../../../canvas/features.js';
import { afterForms } from '../../../canvas/form/openForms.js';
import { parseCopies } from '../../deployments/model/api.js';
import { isBatch } from '../model/batch.js';
import { ItemCopyLink, NotebookLinks, OPEN_COMMANDS } from './notebookLinks.js';
import { NotebookParameters } from './NotebookParameters.js';
import { ScheduleDialog } from './ScheduleDialog.js';
import { TakeOverDialog } from './TakeOverDialog.js';

/** Opens the form of a new job, unless the flow has been renamed and may want its job back. */
async function schedule(scope: Scope): Promise<void> {
  const { host, ui } = scope;
  // scheduling reports why the server does not answer
  const rows = host.capabilities.copies ? await host.ask('copies.list').catch(() => []) : [];
  const jobs = parseCopies(rows).filter(copy => copy.formerName);
  if (jobs.length === 0) {
    await addJob(scope);
    return;
  }
  const render = () => <TakeOverDialog jobs={jobs} onAdd={() => void addJob(scope)} />;
  ui.set({ dialog: { kind: 'feature', render } });
}

async function addJob({ host, live, ui }: Scope): Promise<void> {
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
  slots: { nodeFooters: [NotebookLinks], executedCopies: [ItemCopyLink] },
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
