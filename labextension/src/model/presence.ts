/** Shares cursors, selections and open forms between collaborators through Yjs awareness. */

import { Emitter } from './emitter.js';
import { isObject, textOf } from './entry.js';

/** The state that one user publishes. */
export interface Activity {
  readonly tab: string;
  /** Where the pointer is, in the coordinates of the tab; null when it is elsewhere. */
  readonly cursor: { readonly x: number; readonly y: number } | null;
  readonly selected: readonly string[];
  /** The node whose form is open. */
  readonly editing: string;
}

export interface Peer extends Activity {
  readonly client: number;
  readonly name: string;
  /** A CSS color. */
  readonly color: string;
}

export interface Presence {
  readonly subscribe: (listener: () => void) => () => void;
  /** The other users. The array keeps its identity while nothing changes. */
  readonly peers: () => readonly Peer[];
  /** Publishes the local state. Updates are throttled. */
  publish(activity: Partial<Activity>): void;
}

/** The part of Yjs's awareness that is used. */
export interface Awareness {
  readonly clientID: number;
  getStates(): ReadonlyMap<number, unknown>;
  setLocalStateField(field: string, value: unknown): void;
  on(event: 'change', listener: () => void): void;
  off(event: 'change', listener: () => void): void;
}

const FIELD = 'vgdFlow';

const NOTHING: Activity = { tab: '', cursor: null, selected: [], editing: '' };

/** Presence over the awareness of a shared document. */
export class SharedPresence implements Presence {
  private readonly emitter = new Emitter();
  private known: readonly Peer[] | null = null;
  private activity: Activity = NOTHING;
  private due = false;
  private ended = false;

  /** @param schedule Runs a callback once after a short delay (50 ms). */
  constructor(
    private readonly awareness: Awareness,
    private readonly schedule: (callback: () => void) => void
  ) {
    awareness.on('change', this.onChange);
  }

  subscribe = this.emitter.subscribe;

  peers = (): readonly Peer[] => {
    this.known ??= [...this.awareness.getStates()].flatMap(([client, state]) => {
      const peer = client === this.awareness.clientID ? null : parsePeer(client, state);
      return peer ? [peer] : [];
    });
    return this.known;
  };

  publish(activity: Partial<Activity>): void {
    this.activity = { ...this.activity, ...activity };
    if (this.due) return;
    this.due = true;
    this.schedule(() => {
      this.due = false;
      if (!this.ended) this.awareness.setLocalStateField(FIELD, this.activity);
    });
  }

  end(): void {
    this.awareness.off('change', this.onChange);
    this.ended = true;
    this.emitter.clear();
  }

  private readonly onChange = (): void => {
    this.known = null;
    this.emitter.emit();
  };
}

/** Validates a peer's state. Returns null for a peer in another kind of editor. */
function parsePeer(client: number, state: unknown): Peer | null {
  if (!isObject(state) || !isObject(state[FIELD])) return null;
  const user = isObject(state['user']) ? state['user'] : {};
  const activity = state[FIELD];
  const cursor = activity['cursor'];
  const selected: unknown = activity['selected'];
  return {
    client,
    name: textOf(user['display_name']) || textOf(user['name']) || 'Anonymous',
    color: textOf(user['color']) || 'var(--jp-collaborator-color1, #7b61ff)',
    tab: textOf(activity['tab']),
    cursor:
      isObject(cursor) && typeof cursor['x'] === 'number' && typeof cursor['y'] === 'number'
        ? { x: cursor['x'], y: cursor['y'] }
        : null,
    selected: Array.isArray(selected)
      ? selected.filter((id): id is string => typeof id === 'string')
      : [],
    editing: textOf(activity['editing'])
  };
}
