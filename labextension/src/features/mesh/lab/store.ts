/** The store of the Mesh panel: the live snapshot, the history and a selected past snapshot. */

import { emptySnapshot, type MeshHistory, type MeshSnapshot } from '../model/mesh.js';
import { reasonOf } from '../../../model/reason.js';
import { SideStore, type Requests } from '../../../lab/sidebar/store.js';

export interface MeshFacts {
  readonly live: MeshSnapshot;
  readonly history: MeshHistory;
  /** The selected time; null for now. */
  readonly at: number | null;
  /** The snapshot at that time, once it has loaded. */
  readonly past: MeshSnapshot | null;
  /** The error from loading it. */
  readonly failure: string;
}

export class MeshStore extends SideStore<MeshFacts> {
  private fetching = false;

  constructor(api: Requests) {
    const nothing = { live: emptySnapshot(), history: { since: null, events: [] } };
    super(api, { ...nothing, at: null, past: null, failure: '' }, async get => {
      const live = (await get(['mesh'])) as MeshSnapshot;
      return { live, history: (await get(['mesh', 'history'])) as MeshHistory };
    });
  }

  /** Shows the mesh at a past time, or live for null. */
  showTime(at: number | null): void {
    this.update(at === null ? { at, past: null, failure: '' } : { at });
    void this.fetchPast();
  }

  /** One request at a time, however fast the slider moves; the last position counts. */
  private async fetchPast(): Promise<void> {
    const { at } = this.getSnapshot();
    if (at === null || this.fetching) return;
    this.fetching = true;
    const outcome = await this.api.request('GET', ['mesh'], undefined, { at: String(at) }).then(
      data => ({ past: data as MeshSnapshot, failure: '' }),
      (error: unknown) => ({ past: emptySnapshot(at), failure: reasonOf(error) })
    );
    this.fetching = false;
    if (this.getSnapshot().at !== null) this.update(outcome);
    if (this.getSnapshot().at !== at) await this.fetchPast();
  }
}
