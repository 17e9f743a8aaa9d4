/** Opens the files of jobs and runs. */

import type { JupyterFrontEnd } from '@jupyterlab/application';
import { isNotebook } from '../../../lab/output/notebook.js';

/** @param isCopy An executed copy is a record: it opens view-only, marked, and without a kernel. */
export async function openFile(app: JupyterFrontEnd, path: string, isCopy = false): Promise<void> {
  const kernelPreference = { shouldStart: false, shouldReuse: false };
  const args = isCopy ? { path, kernelPreference } : { path };
  const panel: unknown = await app.commands.execute('docmanager:open', args);
  // one that is loaded already was opened before, perhaps to be edited
  if (!isCopy || !isNotebook(panel) || panel.context.isReady) return;
  panel.title.className += ' vgd-executed-copy'; // another label would rename the file
  await panel.context.ready;
  panel.content.viewOnly = true;
}
