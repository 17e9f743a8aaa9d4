/**
 * The canvas host of a flow document: runs the flow in a kernel for testing, or deploys it.
 *
 * The canvas shows the kernel run while there is one, and otherwise the deployment.
 */

import type { Session } from '@jupyterlab/services';
import type { Extras } from '../canvas/extras.js';
import type { Capabilities, Host, Part, DeployTarget } from '../canvas/host.js';
import type { Json, JsonObject } from '../model/entry.js';
import { parseFrame } from '../model/frames.js';
import { NO_FRESHNESS } from '../model/live.js';
import type { Presence } from '../model/presence.js';
import type { History } from '../model/revisions/history.js';
import type { RunInConsole } from './console.js';
import type { EditWatch } from './editWatch.js';
import { KernelRun } from './kernelRun.js';
import type { SaveFilesOf } from './saving.js';
import { reasonOf } from '../model/reason.js';
import {
  createDeployer,
  isKernelQuestion,
  serverQuestion,
  type Deployer,
  type DeployerOptions
} from './features.js';

export interface DocumentOptions extends Omit<DeployerOptions, 'isHidden' | 'isEdited'> {
  readonly sessions: Session.IManager;
  readonly edits: EditWatch;
  readonly history: History;
  readonly presence: Presence;
  openAsText(): void;
  readonly runInConsole: RunInConsole;
  readonly saveFilesOf: SaveFilesOf;
  path(): string;
  /** Opens the form of a job for a file. */
  schedule(path: string): void;
}

/** Requests that need the current flow, but no run. */
const ABOUT_FLOW = /^(tests\.|pin\.|variables\.|data\.compute$)/;

/** The prefix of requests that the server answers. */
const OF_SERVER = 'editor.';

const KERNEL_RUN: Partial<Capabilities> = { run: true, parts: true, test: true };

/** What all users can do with a run in their own kernel, regardless of their role. */
const IN_KERNEL: Partial<Capabilities> = { stop: true, press: true, inspect: true };

export class DocumentHost implements Host {
  readonly keepKeys = false;
  readonly history: History;
  readonly presence: Presence;
  readonly placing: DeployTarget;
  readonly deployment: Deployer;
  private readonly kernel: KernelRun;
  private running = false;

  constructor(private readonly options: DocumentOptions) {
    this.history = options.history;
    this.presence = options.presence;
    this.deployment = createDeployer({
      ...options,
      source: () => options.path(),
      isHidden: () => this.running,
      isEdited: () => options.edits.isEdited()
    });
    this.placing = {
      ...this.deployment.placing,
      deploy: (...choices) => {
        this.stopKernelRun();
        this.options.edits.start();
        this.deployment.placing.deploy(...choices);
      }
    };
    this.kernel = new KernelRun({
      sessions: options.sessions,
      path: () => options.path(),
      flow: () => options.flow(),
      onFrame: data => {
        this.onFrame(data);
      },
      onLost: () => {
        this.onLost();
      }
    });
    options.edits.onEdit(() => {
      this.kernel.edited();
    });
  }

  get title(): string {
    return this.options.title;
  }

  get capabilities(): Capabilities {
    const { capabilities, isConnected } = this.deployment;
    if (!isConnected) return { ...capabilities, schedule: false };
    return {
      ...capabilities,
      ...KERNEL_RUN,
      copies: true,
      ...(this.isDeployed() ? {} : IN_KERNEL)
    };
  }

  /** Finds the deployment and a running kernel; called once the server extension has answered. */
  async connect(): Promise<void> {
    await this.deployment.connect();
    try {
      await this.kernel.find();
    } catch (error) {
      this.sayNotRun(error);
    }
  }

  run(options?: { readonly full: boolean }): void {
    this.sendCommand({ command: 'run', ...options });
  }

  runPart(node: string, part: Part, msg: JsonObject): void {
    this.sendCommand({ command: 'run-part', node, part, msg });
  }

  update(): void {
    if (this.kernel.connected) this.kernel.command({ command: 'update' }).catch(() => undefined);
  }

  stop(): void {
    if (this.running) this.sendCommand({ command: 'stop' });
    else this.deployment.stop();
  }

  deploy(): void {
    this.stopKernelRun();
    this.options.edits.start();
    this.deployment.deploy();
  }

  press(node: string): void {
    if (this.isDeployed()) this.deployment.press(node);
    else this.sendCommand({ command: 'press', node });
  }

  send(node: string, msg: JsonObject): void {
    if (this.isDeployed()) this.deployment.send(node, msg);
    else this.sendCommand({ command: 'send', node, msg });
  }

  ask(question: string, args: JsonObject = {}): Promise<Json> {
    if (question === 'copies.update' && args['id'] === this.deployment.name) {
      this.deploy();
      return Promise.resolve(null);
    }
    if (question === 'copies.act') {
      // a job runs what is saved, in the flow's own file too
      const saving = this.options.saveFilesOf([this.options.flow(), this.options.path()]);
      return Promise.resolve(saving).then(() => this.deployment.ask(question, args));
    }
    if (question.startsWith('copies.')) return this.deployment.ask(question, args);
    if (question.startsWith(OF_SERVER) || question === 'hosting.reach' || serverQuestion(question))
      return this.deployment.ask(question, args);
    if (ABOUT_FLOW.test(question)) return this.kernel.ask(question, args, true);
    if (/^(files|notebook)\./u.test(question) || isKernelQuestion(question))
      return this.kernel.ask(question, args, false);
    if (this.isDeployed()) return this.deployment.ask(question, args);
    // selecting a node must not start a kernel
    if (question === 'data.node' && !this.kernel.connected) return Promise.resolve(null);
    return this.kernel.ask(question, args, false);
  }

  newCell(code: string): Promise<void> {
    return this.options.runInConsole(this.kernel.kernelId, this.title, code);
  }

  extras(): Promise<Extras> {
    return this.deployment.extras();
  }

  openAsText(): void {
    this.options.openAsText();
  }

  schedule(): Promise<boolean> {
    this.options.schedule(this.options.path());
    return Promise.resolve(true);
  }

  /** Called after a rename: looks up the deployment again and renames the kernel session. */
  renamed(): void {
    this.deployment.renamed();
    this.kernel.renamed().catch((error: unknown) => {
      const reason = reasonOf(error);
      this.options.live.say('error', `Could not rename the flow’s kernel: ${reason}`);
    });
  }

  /** Called when the document closes. Shuts down the kernel unless the flow is running. */
  disconnect(): void {
    this.deployment.disconnect();
    if (this.running) this.kernel.disconnect();
    else void this.kernel.shutdown();
  }

  private stopKernelRun(): void {
    if (this.running) this.sendCommand({ command: 'stop' });
    this.running = false;
  }

  private isDeployed(): boolean {
    const { running, where } = this.options.live.state();
    return !this.running && running && where === 'deployment';
  }

  private sendCommand(command: JsonObject): void {
    const { live, edits } = this.options;
    live.dismiss();
    if (!this.running || command['command'] === 'run') edits.start();
    if (!this.kernel.connected) live.say('info', 'Starting a kernel for this flow…');
    const send = (): Promise<void> => this.kernel.command(command);
    const saving = command['command'] !== 'stop' && this.options.saveFilesOf(this.options.flow());
    (saving ? saving.then(send) : send()).then(
      () => {
        if (live.notice()?.level === 'info') live.dismiss();
      },
      (error: unknown) => {
        this.sayNotRun(error);
      }
    );
  }

  private sayNotRun(error: unknown): void {
    const reason = reasonOf(error);
    this.options.live.say('error', `The flow cannot run here: ${reason}`);
  }

  private onFrame(data: unknown): void {
    const frame = parseFrame(data);
    if (!frame) return;
    if (frame.kind === 'state') {
      const ended = this.running && !frame.running;
      this.running = frame.running;
      this.options.live.take(frame);
      if (ended) void this.deployment.refresh();
    } else if (frame.kind === 'notice' || !this.isDeployed()) {
      this.options.live.take(frame);
    }
  }

  private onLost(): void {
    const { live } = this.options;
    live.take(NO_FRESHNESS);
    if (!this.running) return;
    this.running = false;
    live.take({ ...live.state(), running: false, message: '' });
    live.say('error', 'The kernel died and the flow stopped. Run the flow again.');
    void this.deployment.refresh();
  }
}
