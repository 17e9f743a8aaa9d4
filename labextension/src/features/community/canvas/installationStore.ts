/** Tracks a package installation, shared by a canvas's banner and dialogs. */

import { useSyncExternalStore } from 'react';
import { Emitter } from '../../../model/emitter.js';
import { parseInstallation, type Installation } from '../model/community.js';
import type { JsonObject } from '../../../model/entry.js';
import type { FlowStore } from '../../../model/flow.js';
import { reasonOf } from '../../../model/reason.js';
import { useEditor } from '../../../canvas/context.js';
import type { Host } from '../../../canvas/host.js';
import { announcePalette } from './events.js';

export class InstallationStore {
  /** The latest status; null if there is none or it was dismissed. */
  status: Installation | null = null;
  private place: JsonObject = {};
  private readonly emitter = new Emitter();

  get isRunning(): boolean {
    return this.status?.state === 'running';
  }

  readonly subscribe = this.emitter.subscribe;

  /**
   * Sends a request that returns an installation, and polls until that ends.
   *
   * @param place `{ space: true }` for the space of a hub.
   */
  async follow(
    host: Host,
    question: 'add' | 'add-editor' | 'progress',
    args: JsonObject = {},
    place: JsonObject = {}
  ): Promise<Installation | null> {
    if (this.isRunning) return null;
    this.place = place;
    let status = parseInstallation({ ...args, state: 'running' });
    try {
      for (let next = { question, args }; status.state === 'running';) {
        this.show(status);
        // oxlint-disable-next-line no-await-in-loop -- each answer waits a moment for the end
        const answer = await host.ask(`packages.${next.question}`, { ...next.args, ...place });
        status = parseInstallation(answer);
        next = { question: 'progress', args: {} };
      }
    } catch (error) {
      status = { ...status, state: 'failed', errors: [reasonOf(error)] };
    }
    this.show(status);
    announcePalette();
    return status;
  }

  cancel(host: Host): void {
    host.ask('packages.cancel', this.place).catch(() => undefined); // polling reports the same error
  }

  show(status: Installation | null): void {
    this.status = status;
    this.emitter.emit();
  }
}

const byFlow = new WeakMap<FlowStore, InstallationStore>();

export function useInstallation(): InstallationStore {
  const { store } = useEditor();
  const installer = byFlow.get(store) ?? new InstallationStore();
  byFlow.set(store, installer);
  useSyncExternalStore(installer.subscribe, () => installer.status);
  return installer;
}
