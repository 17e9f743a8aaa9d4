/**
 * Runs a flow document in a dedicated kernel (`vgd_kernel/notebook/document.py`).
 *
 * The session is named after the document, so that a reloaded page finds the running kernel and the
 * Running Kernels panel lists it.
 */

import { CommsOverSubshells, type Kernel, type Session } from '@jupyterlab/services';
import type { JSONObject } from '@lumino/coreutils';
import { RequestClient } from '../canvas/requestClient.js';
import type { Json, JsonObject } from '../model/entry.js';

const TARGET = 'vgd.flow';
const KERNEL = 'vgd';
const SESSION_TYPE = 'vgd-flow';

/** Debounce delay for sending edits to the kernel. */
const EDIT_PAUSE_MS = 200;

const LOST = new Set<string>(['dead', 'autorestarting', 'restarting', 'terminating']);

export interface KernelRunOptions {
  readonly sessions: Session.IManager;
  path(): string;
  /** The flow as JSON data, as it is now. */
  flow(): unknown;
  onFrame(data: unknown): void;
  /** Called when the kernel has died or restarted. */
  onLost(): void;
}

/** In the document's folder but not its path, or the document's context would adopt the session. */
function sessionPath(path: string): string {
  return `${path}-run`;
}

export class KernelRun {
  private session: Session.ISessionConnection | null = null;
  private comm: Kernel.IComm | null = null;
  private opening: Promise<Kernel.IComm> | null = null;
  private editTimer: ReturnType<typeof setTimeout> | undefined;
  private readonly asking: RequestClient;

  constructor(private readonly options: KernelRunOptions) {
    this.asking = new RequestClient(frame => {
      if (!this.comm) return false;
      this.comm.send(frame as JSONObject);
      return true;
    });
  }

  get connected(): boolean {
    return this.comm !== null;
  }

  get kernelId(): string {
    return this.session?.kernel?.id ?? '';
  }

  /** Finds the kernel that an earlier page of this document left running. */
  async find(): Promise<void> {
    const { sessions, path } = this.options;
    await sessions.refreshRunning();
    for (const model of sessions.running()) {
      if (model.type === SESSION_TYPE && model.path === sessionPath(path())) await this.open();
    }
    this.edited(); // the file may have changed since that page
  }

  /** Sends the current flow, then a command. */
  async command(command: JsonObject): Promise<void> {
    const comm = await this.open();
    this.sendFlow(comm);
    comm.send({ kind: 'command', ...command });
  }

  /** Sends a request, preceded by the current flow if `withFlow` is set. */
  async ask(question: string, args: JsonObject, withFlow: boolean): Promise<Json> {
    const comm = await this.open();
    if (withFlow) this.sendFlow(comm);
    return await this.asking.ask(question, args);
  }

  /** Sends the draft to a connected kernel, which reports the stale nodes. */
  edited(): void {
    if (!this.comm) return;
    clearTimeout(this.editTimer);
    this.editTimer = setTimeout(() => {
      if (this.comm && !this.comm.isDisposed) this.sendFlow(this.comm, 'draft');
    }, EDIT_PAUSE_MS);
  }

  /** Names the session after the document again, so that the next page finds it. */
  async renamed(): Promise<void> {
    const path = this.options.path();
    this.comm?.send({ kind: 'renamed', path });
    await this.session?.setPath(sessionPath(path));
    await this.session?.setName(path);
  }

  /** Disconnects from the kernel. The flow keeps running. */
  disconnect(): void {
    this.comm?.dispose();
    this.session?.dispose();
    this.forget();
  }

  async shutdown(): Promise<void> {
    const { session } = this;
    this.forget();
    if (session && !session.isDisposed) await session.shutdown();
  }

  private sendFlow(comm: Kernel.IComm, kind = 'flow'): void {
    comm.send({ kind, entries: this.options.flow() } as JSONObject);
  }

  private open(): Promise<Kernel.IComm> {
    if (this.comm && !this.comm.isDisposed) return Promise.resolve(this.comm);
    this.opening ??= this.connect().finally(() => {
      this.opening = null;
    });
    return this.opening;
  }

  private async connect(): Promise<Kernel.IComm> {
    const { sessions } = this.options;
    const path = this.options.path();
    const session = await sessions.startNew({
      path: sessionPath(path),
      type: SESSION_TYPE,
      name: path,
      kernel: { name: KERNEL }
    });
    const { kernel } = session;
    if (!kernel) throw new Error('The server could not start a kernel for this flow. Try again.');
    await kernel.info;
    const comm = kernel.createComm(TARGET);
    // on a subshell, later messages could overtake the first ones (JupyterLab 4.4+)
    if (comm.commsOverSubshells) comm.commsOverSubshells = CommsOverSubshells.Disabled;
    comm.onMsg = message => {
      const { data } = message.content;
      if (!this.asking.take(data)) this.options.onFrame(data);
    };
    session.statusChanged.connect((_session, status) => {
      if (LOST.has(status) && this.session === session) this.lose();
    });
    session.disposed.connect(() => {
      if (this.session === session) this.lose();
    });
    comm.open({ path });
    this.session = session;
    this.comm = comm;
    return comm;
  }

  private lose(): void {
    this.forget();
    this.options.onLost();
  }

  private forget(): void {
    clearTimeout(this.editTimer);
    this.session = null;
    this.comm = null;
    this.asking.lose();
  }
}
