/** The base store of the panels: polls the server while visible, and sends change requests. */

import { createContext, useContext, useSyncExternalStore } from 'react';
import { Emitter } from '../../model/emitter.js';
import { parsePermissions } from '../../model/spaces.js';
import type { Api } from '../api.js';
import { Poller } from './poller.js';

export type Requests = Pick<Api, 'request' | 'address'> & Partial<Pick<Api, 'space'>>;

/** The state that all panels have in addition to their data. */
export interface PanelState {
  /** The server has answered once. */
  readonly known: boolean;
  /** The error of the last poll, or empty. While it is set, the data is stale. */
  readonly lost: string;
  /** The panel is visible. */
  readonly seen: boolean;
  /** The user's permissions, such as `jobs:run` and `deployments:change`. */
  readonly permissions: ReadonlySet<string>;
}

/** A GET request for polling, which does not count as user activity. */
export type PollRequest = (path: readonly string[]) => Promise<unknown>;

const UNKNOWN: PanelState = { known: false, lost: '', seen: false, permissions: new Set() };

export class SideStore<Facts extends object> {
  private side = UNKNOWN;
  private state: PanelState & Facts;
  private readonly emitter = new Emitter();
  private readonly poller = new Poller(
    () => this.poll(),
    lost => {
      this.set({ lost });
    }
  );

  /**
   * @param facts The initial data.
   * @param lookUp Fetches the data from the server.
   */
  constructor(
    readonly api: Requests,
    private facts: Facts,
    private readonly lookUp: (get: PollRequest) => Promise<Partial<Facts>>
  ) {
    this.state = { ...facts, ...UNKNOWN };
  }

  readonly getSnapshot = (): PanelState & Facts => this.state;

  readonly subscribe = this.emitter.subscribe;

  /** Starts or stops polling when the panel's visibility changes. */
  show(seen: boolean): void {
    if (seen === this.side.seen) return;
    this.set({ seen });
    if (seen) this.poller.resume();
    else this.poller.pause();
  }

  /** Sends a change request, refreshes the data and returns the response. */
  async change(method: string, path: readonly string[], body?: unknown): Promise<unknown> {
    const answer = await this.api.request(method, path, body);
    await this.poller.now();
    return answer;
  }

  /** Polls immediately, for example after the query has changed. */
  protected refresh(): void {
    void this.poller.now();
  }

  /** Merges in data that did not come from a poll. */
  protected update(facts: Partial<Facts>): void {
    this.facts = { ...this.facts, ...facts };
    this.set({});
  }

  private readonly get: PollRequest = path =>
    this.api.request('GET', path, undefined, { no_track_activity: '1' });

  private async poll(): Promise<() => void> {
    const [me, facts] = await Promise.all([this.get(['me']), this.lookUp(this.get)]);
    return () => {
      const permissions = parsePermissions(me);
      this.facts = { ...this.facts, ...facts };
      this.set({ permissions, known: true, lost: '' });
    };
  }

  private set(change: Partial<PanelState>): void {
    this.side = { ...this.side, ...change };
    this.state = { ...this.facts, ...this.side };
    this.emitter.emit();
  }
}

/** The user's permissions on the enclosing shared item; null outside of one. */
export const GuestContext = createContext<ReadonlySet<string> | null>(null);

export function useIsGuest(): boolean {
  return useContext(GuestContext) !== null;
}

export function useSide<Facts extends object>(store: SideStore<Facts>): PanelState & Facts {
  const state = useSyncExternalStore(store.subscribe, store.getSnapshot);
  const permissions = useContext(GuestContext);
  return permissions ? { ...state, permissions } : state;
}
