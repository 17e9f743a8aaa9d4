/** Saves a flow file of another space, and merges what others save meanwhile. */

import { isObject, textOf, type Entry } from '../../../model/entry.js';
import type { FlowDoc } from '../../../model/flow.js';
import { checkEntries } from '../../../model/parse.js';
import { differences } from '../../../model/revisions/difference.js';
import { ApiError, type Api } from '../../../lab/api.js';

const MAX_ATTEMPTS = 3;
const HAS_CONFLICTS =
  'Someone else has changed the same nodes. Resolve the conflicts on the canvas, and save again.';

interface Version {
  readonly entries: readonly Entry[];
  readonly revision: string;
}

export class SharedFile {
  /** The merge base: the file as it was last read or saved. */
  private base: Version;
  private isMerging = false;
  private pending: Promise<unknown> = Promise.resolve();

  /** @param onEdited Is notified of whether the document has unsaved changes. */
  constructor(
    private readonly api: Api,
    private readonly path: readonly string[],
    private readonly doc: FlowDoc,
    revision: string,
    private readonly onEdited: (isEdited: boolean) => void
  ) {
    this.base = { entries: doc.getSnapshot().entries, revision };
    doc.onEdit(own => {
      if (own && !this.isMerging) onEdited(true);
    });
  }

  /** Merges the file into the document, if someone else has saved it. */
  refresh(): Promise<void> {
    return this.inTurn(() => this.read());
  }

  save(): Promise<void> {
    return this.inTurn(() => this.write(1));
  }

  /** Requests take turns, because a late response would bring back an older version. */
  private inTurn(request: () => Promise<void>): Promise<void> {
    const result = this.pending.then(request);
    this.pending = result.catch(() => undefined); // the caller reports it
    return result;
  }

  private async read(): Promise<void> {
    const current = versionOf(await this.api.request('GET', this.path));
    if (current.revision === this.base.revision) return;
    this.merge(this.base.entries, current.entries);
    this.base = current;
  }

  private async write(attempt: number): Promise<void> {
    const { entries: flow, conflicts } = this.doc.getSnapshot();
    if (conflicts.length > 0) throw new Error(HAS_CONFLICTS);
    try {
      const body = { flow, revision: this.base.revision };
      this.base = versionOf(await this.api.request('PUT', this.path, body));
    } catch (error) {
      const isOutdated = error instanceof ApiError && error.status === 409;
      if (!isOutdated || attempt === MAX_ATTEMPTS) throw error;
      await this.read();
      await this.write(attempt + 1);
      return;
    }
    this.onEdited(flow !== this.doc.getSnapshot().entries);
    // The server saves references in place of secrets.
    if (differences(flow, this.base.entries).length > 0) this.merge(flow, this.base.entries);
  }

  private merge(base: readonly Entry[], theirs: readonly Entry[]): void {
    this.isMerging = true;
    try {
      this.doc.merge(base, this.doc.getSnapshot().entries, theirs);
    } finally {
      this.isMerging = false;
    }
  }
}

function versionOf(answer: unknown): Version {
  const fields = isObject(answer) ? answer : {};
  return { entries: checkEntries(fields['flow']), revision: textOf(fields['revision']) };
}
