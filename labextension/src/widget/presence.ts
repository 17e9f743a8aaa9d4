/**
 * Shares presence (users and cursors) between the pages of a notebook, relayed by the kernel.
 *
 * A busy kernel relays nothing, so an update is sent only after the previous one was echoed. A page
 * that is alone only announces itself.
 */

import { Emitter } from '../model/emitter.js';
import { isObject } from '../model/entry.js';
import type { Awareness } from '../model/presence.js';
import type { WidgetModel } from './model.js';

const EVERY_MS = 15_000;
/** A client that is silent for this long is considered disconnected. */
const GONE_MS = 3 * EVERY_MS;
/** The storage key of the user's name and color in JupyterLab. */
const USER = '@jupyterlab/services:UserManager#user';

export class KernelAwareness implements Awareness {
  private readonly others = new Map<number, { readonly state: unknown; readonly heard: number }>();
  private readonly emitter = new Emitter();
  private own: Record<string, unknown> = { user: user() };
  private isDirty = true;
  private waiting = false;

  constructor(
    private readonly model: WidgetModel,
    readonly clientID: number,
    signal: AbortSignal
  ) {
    const timer = setInterval(this.heartbeat, EVERY_MS);
    const leave = (): void => {
      this.send(null);
    };
    window.addEventListener('pagehide', leave);
    signal.addEventListener('abort', () => {
      clearInterval(timer);
      window.removeEventListener('pagehide', leave);
      leave();
    });
    this.publish();
  }

  getStates = (): ReadonlyMap<number, unknown> =>
    new Map([...this.others].map(([client, { state }]) => [client, state]));

  setLocalStateField = (field: string, value: unknown): void => {
    this.own = { ...this.own, [field]: value };
    this.isDirty = true;
    if (this.others.size > 0) this.publish();
  };

  on = (_: 'change', listener: () => void): void => void this.emitter.subscribe(listener);
  off = (_: 'change', listener: () => void): void => {
    this.emitter.unsubscribe(listener);
  };

  private publish(): void {
    if (!this.isDirty || this.waiting) return;
    this.isDirty = false;
    this.waiting = this.send(this.own);
  }

  private send(state: unknown): boolean {
    try {
      this.model.send({ kind: 'presence', client: this.clientID, state });
      return true;
    } catch {
      return false; // the kernel is gone, which the canvas reports
    }
  }

  /** Handles a presence message. Returns false for any other message. */
  take(message: unknown): boolean {
    if (!isObject(message) || message['kind'] !== 'presence') return false;
    this.receive(Number(message['client']), message['state']);
    return true;
  }

  private receive(client: number, state: unknown): void {
    if (client === this.clientID) {
      this.waiting = false;
      if (this.others.size > 0) this.publish();
      return;
    }
    if (!this.others.has(client)) this.isDirty = true; // announce ourselves to a new client
    if (state === null) this.others.delete(client);
    else this.others.set(client, { state, heard: Date.now() });
    this.publish();
    this.change();
  }

  private readonly heartbeat = (): void => {
    const before = this.others.size;
    for (const [client, { heard }] of this.others) {
      if (Date.now() - heard > GONE_MS) this.others.delete(client);
    }
    if (this.others.size < before) this.change();
    this.isDirty = true;
    if (this.others.size > 0) this.publish();
  };

  private change(): void {
    this.emitter.emit();
  }
}

function user(): unknown {
  try {
    return JSON.parse(localStorage.getItem(USER) ?? 'null');
  } catch {
    return null; // not JupyterLab, or storage is blocked
  }
}
