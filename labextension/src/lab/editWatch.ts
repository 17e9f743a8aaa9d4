/** Detects whether a flow document was edited since its run or deployment started. */

import type { Entry } from '../model/entry.js';
import type { FlowDoc } from '../model/flow.js';
import type { Live } from '../model/live.js';
import { differences } from '../model/revisions/difference.js';

export class EditWatch {
  /** The flow when it was started; null if that was before this page was opened. */
  private started: readonly Entry[] | null = null;

  constructor(
    private readonly flow: FlowDoc,
    live: Live
  ) {
    flow.onEdit(() => {
      const state = live.state();
      if (!state.running) return;
      const edited = this.isEdited();
      if (edited !== (state.edited ?? false)) live.take({ ...state, edited });
    });
  }

  onEdit(listener: () => void): void {
    this.flow.onEdit(listener);
  }

  /** Records the current flow as the one that is about to run. */
  start(): void {
    this.started = this.flow.getSnapshot().entries;
  }

  /** Moving nodes does not count as an edit. */
  isEdited(): boolean {
    if (!this.started) return false;
    const now = this.flow.getSnapshot().entries;
    return differences(this.started, now).some(({ kind }) => kind !== 'moved');
  }
}
