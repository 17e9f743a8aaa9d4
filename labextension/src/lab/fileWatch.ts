/**
 * Polls a flow document's file to merge external changes and to detect a lost server.
 *
 * With real-time collaboration, the server merges them instead (`vgd_kernel/notebook/ydoc.py`).
 */

import type { DocumentRegistry } from '@jupyterlab/docregistry';
import type { Contents } from '@jupyterlab/services';
import { parseEntries } from '../model/parse.js';
import type { Entry } from '../model/entry.js';
import type { Live } from '../model/live.js';
import { differences } from '../model/revisions/difference.js';
import type { FlowModel } from './flowModel.js';

const PAUSE_MS = 2000;

/** JupyterLab treats modification times this close as equal. */
const MARGIN_MS = 500;

const LOST =
  'The server is not responding. Your changes remain in this page and will be merged and saved when the ' +
  'connection is restored.';

export class FileWatch {
  private timer: ReturnType<typeof setTimeout> | null = null;
  private lost = false;
  private ended = false;
  /** The merge base: the flow as last loaded or saved. */
  private base: readonly Entry[];
  private sent: readonly Entry[] = [];
  private merging: Promise<void> | null = null;
  private saving = false;
  private readonly save: () => Promise<void>;

  constructor(
    private readonly context: DocumentRegistry.IContext<FlowModel>,
    private readonly contents: Contents.IManager,
    private readonly live: Live
  ) {
    this.base = this.entries() ?? [];
    context.saveState.connect(this.onSaved, this);
    // merge first, because JupyterLab's save would ask which version to discard
    this.save = context.save.bind(context);
    context.save = async () => {
      await this.merging?.catch(() => undefined); // it may predate the change
      await this.merge().catch(() => undefined); // the save reports server errors
      await this.save();
      await this.takeReferences().catch(() => undefined); // the next save tries again
    };
    this.wait();
  }

  end(): void {
    this.ended = true;
    if (this.timer !== null) clearTimeout(this.timer);
    this.context.saveState.disconnect(this.onSaved, this);
    this.context.save = this.save;
  }

  private get isCollaborative(): boolean {
    return this.context.model.collaborative;
  }

  private entries(): readonly Entry[] | null {
    try {
      return parseEntries(this.context.model.toString());
    } catch {
      return null; // not a valid flow; shown unchanged
    }
  }

  private onSaved(_context: unknown, state: DocumentRegistry.SaveState): void {
    this.saving = state === 'started';
    if (state === 'started') this.sent = this.entries() ?? [];
    if (state === 'completed') this.base = this.sent;
  }

  /** The server saves references in place of secrets; the document takes them from the file. */
  private async takeReferences(): Promise<void> {
    if (this.isCollaborative) return;
    const { context, base } = this;
    const file = await this.contents.get(context.path, { content: true, type: 'file' });
    const onDisk = parseEntries(String(file.content));
    const local = this.entries();
    const isOurs = base === this.base && !this.isNewer(file.last_modified);
    if (!local || !isOurs || differences(base, onDisk).length === 0) return;
    const { dirty } = context.model;
    context.model.sharedModel.flow.merge(base, local, onDisk);
    context.model.dirty = dirty;
    this.base = onDisk;
  }

  private wait(): void {
    this.timer = setTimeout(() => void this.poll(), PAUSE_MS);
  }

  private async poll(): Promise<void> {
    try {
      await this.merge();
      if (this.lost) await this.back();
    } catch (error) {
      if (!hasAnswered(error)) this.gone();
    }
    if (!this.ended) this.wait();
  }

  /** Checks the file's modification time and merges a newer version, one check at a time. */
  private merge(): Promise<void> {
    this.merging ??= this.contents
      .get(this.context.path, { content: false })
      .then(async ({ last_modified: modified }) => {
        // during our own save, the file is expected to be newer
        if (!this.isCollaborative && !this.saving && this.isNewer(modified)) await this.take();
      })
      .finally(() => {
        this.merging = null;
      });
    return this.merging;
  }

  private isNewer(modified: string): boolean {
    const known = this.context.contentsModel?.last_modified;
    return known !== undefined && Date.parse(modified) - Date.parse(known) > MARGIN_MS;
  }

  /** Reloads the file after an external change, and merges it with the local edits. */
  private async take(): Promise<void> {
    const { context, base } = this;
    const local = this.entries();
    const { dirty } = context.model;
    await context.revert();
    const onDisk = this.entries();
    this.base = onDisk ?? [];
    if (!dirty || !local || !onDisk) {
      this.live.say('info', 'The file changed on disk and was reloaded.');
      return;
    }
    context.model.sharedModel.flow.merge(base, local, onDisk);
    this.live.say('info', 'The file changed on disk, and your changes were merged with it.');
  }

  private gone(): void {
    this.lost = true;
    this.live.setBanner(LOST);
  }

  private async back(): Promise<void> {
    this.lost = false;
    this.live.setBanner('');
    this.live.say('info', 'Reconnected to the server.');
    if (!this.isCollaborative && this.context.model.dirty) await this.context.save();
  }
}

/** An error response, such as a 404, still means that the server is reachable. */
function hasAnswered(error: unknown): boolean {
  return error instanceof Error && 'response' in error;
}
