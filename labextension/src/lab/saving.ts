/** Saves open documents: before a run, which reads the files, and while the server saves too. */

import type { JupyterFrontEnd } from '@jupyterlab/application';
import { PathExt } from '@jupyterlab/coreutils';
import { DocumentWidget, type DocumentRegistry } from '@jupyterlab/docregistry';
import type { Contents } from '@jupyterlab/services';

/** With collaboration, the server saves a document one second after its last change. */
const SERVER_SAVE_MS = 3000;
const POLL_MS = 100;

/** Saves the files that a flow names, such as its notebook steps. Null if none has changes. */
export type SaveFilesOf = (flow: unknown) => Promise<unknown> | null;

export function saveFilesOf(app: JupyterFrontEnd, flow: unknown): ReturnType<SaveFilesOf> {
  const text = JSON.stringify(flow);
  const named = changedDocuments(app).filter(({ localPath }) => {
    const quotedName = JSON.stringify(PathExt.basename(localPath));
    return text.includes(quotedName) || text.includes(`/${quotedName.slice(1)}`);
  });
  return named.length > 0 ? Promise.all(named.map(save)) : null;
}

/** Saves a document that is open with changes and, for a flow, the files that it names. */
export async function saveIfChanged(app: JupyterFrontEnd, path: string): Promise<void> {
  const context = changedDocuments(app).find(({ localPath }) => localPath === path);
  if (context) await save(context);
  if (!path.endsWith('.json') || changedDocuments(app).length === 0) return;
  const flow = await app.serviceManager.contents
    .get(path, { type: 'file', format: 'text' })
    .then(({ content }): unknown => JSON.parse(content as string))
    .catch(() => null); // the run reports a missing or invalid file
  await saveFilesOf(app, flow);
}

/** The private members of JupyterLab's `Context` behind its "File Changed" dialog. */
interface ConflictDialog {
  readonly _contentProviderId: string;
  _raiseConflict: (onDisk: unknown, options: Partial<Contents.IModel>) => Promise<Contents.IModel>;
}

/**
 * With collaboration, the page learns of each save by the server a moment later. Until then,
 * JupyterLab takes it for a change on disk, and Ctrl+S asks which version to discard. Saving only
 * asks the server to save, which has its own check for changes on disk, so no question is needed.
 */
export function leaveConflictsToServer(
  context: DocumentRegistry.Context,
  contents: Contents.IManager
): void {
  if (!context.model.collaborative) return;
  const dialog = context as unknown as ConflictDialog;
  dialog._raiseConflict = (_onDisk, options) =>
    contents.save(context.path, { ...options, contentProviderId: dialog._contentProviderId });
}

function changedDocuments({ shell }: JupyterFrontEnd): DocumentRegistry.Context[] {
  const contexts = [...shell.widgets('main')].flatMap(widget =>
    widget instanceof DocumentWidget ? [(widget as DocumentWidget).context] : []
  );
  return [...new Set(contexts)].filter(({ model }) => model.dirty);
}

async function save(context: DocumentRegistry.Context): Promise<void> {
  // JupyterLab would mistake the server's save, if it overlaps ours, for a change on disk
  const endsAt = Date.now() + (context.model.collaborative ? SERVER_SAVE_MS : 0);
  while (context.model.dirty && Date.now() < endsAt) {
    await new Promise(resolve => setTimeout(resolve, POLL_MS));
  }
  if (context.model.dirty) await context.save();
}
