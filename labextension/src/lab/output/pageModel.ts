/**
 * A widget model for a flow, over this page's own comm (`vgd_kernel/notebook/widget.py`).
 *
 * It replaces the ipywidgets model, so it waits neither for the notebook's widget manager nor for
 * code from the kernel.
 */

import type { Kernel, KernelMessage } from '@jupyterlab/services';
import type { JSONObject } from '@lumino/coreutils';
import { isObject } from '../../model/entry.js';
import type { WidgetModel } from '../../widget/model.js';
import { preferSubshell } from '../../widget/subshell.js';

const TARGET = 'vgd.canvas';

/**
 * A restarting kernel may never answer JupyterLab's request for a subshell, which all comms of a
 * target wait for. After this timeout, the main shell is used.
 */
const THREAD_MS = 3000;

type Callback = (...values: unknown[]) => void;

/** JupyterLab's comm uses a subshell, so that the kernel answers while a cell runs. */
interface ThreadedComm extends Kernel.IComm {
  readonly subshellStarted?: Promise<void>;
}

export class PageModel implements WidgetModel {
  /** Lets the session detect that the kernel is restarting or unreachable. */
  readonly widget_manager: { readonly kernel: Kernel.IKernelConnection };
  private readonly comm: ThreadedComm;
  /** The kernel has this comm; false after a restart. */
  private isOpen = false;
  /** Messages that are queued until the comm is open. */
  private early: (() => void)[] | null = [];
  private readonly traits = new Map<string, unknown>();
  private readonly callbacks = new Map<string, Set<Callback>>();

  constructor(private readonly kernel: Kernel.IKernelConnection) {
    this.widget_manager = { kernel };
    this.comm = kernel.createComm(TARGET);
    preferSubshell(this.comm);
    this.comm.onMsg = message => {
      this.take(message);
    };
    this.comm.onClose = () => {
      this.emit('comm:close');
    };
    kernel.statusChanged.connect(this.onStatus, this);
  }

  /** Asks for a widget; `comm:close` says that the kernel does not know it. */
  async open(widget: string): Promise<void> {
    await this.kernel.info;
    if (this.kernel.supportsSubshells) {
      const refused = this.comm.subshellStarted?.catch(() => undefined);
      await Promise.race([refused, new Promise(resolve => setTimeout(resolve, THREAD_MS))]);
    }
    if (this.comm.isDisposed) return;
    this.comm.open({ widget });
    this.isOpen = true;
    const early = this.early ?? [];
    this.early = null;
    for (const send of early) send();
  }

  close(): void {
    this.callbacks.clear();
    this.kernel.statusChanged.disconnect(this.onStatus, this);
    if (this.comm.isDisposed) return;
    if (this.isOpen && !this.kernel.isDisposed) this.comm.close();
    else this.comm.dispose();
  }

  get(name: string): unknown {
    return this.traits.get(name);
  }

  on(event: string, callback: Callback): void {
    this.callbacks.set(event, (this.callbacks.get(event) ?? new Set()).add(callback));
  }

  off(event: string, callback: Callback): void {
    this.callbacks.get(event)?.delete(callback);
  }

  send(content: unknown, _callbacks?: unknown, buffers: ArrayBuffer[] = []): void {
    const send = (): void => {
      this.comm.send(content as JSONObject, undefined, buffers);
    };
    if (this.early) this.early.push(send);
    else send();
  }

  private onStatus(_kernel: unknown, status: string): void {
    if (status === 'restarting' || status === 'autorestarting') this.isOpen = false;
  }

  private take({ content, buffers }: KernelMessage.ICommMsgMsg): void {
    const { data } = content;
    if (data['kind'] !== 'traits') {
      this.emit('msg:custom', data, buffers);
      return;
    }
    const traits = isObject(data['traits']) ? data['traits'] : {};
    for (const [name, value] of Object.entries(traits)) {
      this.traits.set(name, value);
      this.emit(`change:${name}`);
    }
  }

  private emit(event: string, ...values: unknown[]): void {
    for (const callback of [...(this.callbacks.get(event) ?? [])]) callback(...values);
  }
}
