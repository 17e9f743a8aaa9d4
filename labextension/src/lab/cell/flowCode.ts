/**
 * Writes each action on a canvas into the notebook's cells, and links its nodes to their code.
 *
 * An action shows on this page at once, but its Yjs update waits in a queue. For one at a time, the
 * kernel plans the text change, this page writes it, and the kernel commits. Otherwise the kernel
 * reverts it, with all that followed. See `vgd_kernel/notebook/cells/session.py`.
 */

import { Signal } from '@lumino/signaling';
import type { Viewport } from '@xyflow/react';
import * as Y from 'yjs';
import { Emitter } from '../../model/emitter.js';
import type { CodeChoice, CodeState } from '../../canvas/code/link.js';
import { isObject, isPlaced, type Entry, type JsonObject } from '../../model/entry.js';
import type { UndoStep } from '../../model/flow.js';
import type { Direction } from '../../model/geometry.js';
import { reasonOf } from '../../model/reason.js';
import type { CodeWriter, WriterRequest } from '../../widget/session.js';
import type { SaveFilesOf } from '../saving.js';
import { Refusal, writeCells, type CellChange } from './cellWriter.js';
import { CodeSpans, type Span } from './codeSpans.js';
import { objectOf, PAGE } from './messages.js';
import { NotebookCode, type Cursor } from './notebookCode.js';

/** The pause before asking again, while a collaborator's edit is being written. */
const RETRY_MS = 100;

/** The pause in typing after which the kernel compares the cells with the flow. */
const TYPING_MS = 120;

/** The commands and requests that run or copy the flow. The last ones start it if it is stopped. */
const COMMANDS = ['run', 'run-part', 'deploy'];
const REQUESTS = ['copies.update', 'hosting.file', 'hosting.schedule', 'tests.run', 'pin.run'];
const MESSAGES = ['press', 'send'];

interface CodeFrame {
  readonly kind: 'code';
  readonly session: string;
  /** The ID by which outputs name the flow's widget. */
  readonly widget: string;
  /** False while the flow has stored changes. */
  readonly isActive: boolean;
  /** Neither the code nor the notebook's metadata has positions. */
  readonly isAutomatic: boolean;
  /** The direction in which those positions are shown. */
  readonly direction?: Direction;
  /** The key of its layout. */
  readonly key: string;
  /** The fields by which the kernel finds that layout again. */
  readonly owner: JsonObject;
  /** The cells that built it, with the text that the spans refer to. */
  readonly cells: readonly (readonly [id: string, source: string])[];
  readonly spans: Readonly<Record<string, Span>>;
  readonly bindings: CodeState['bindings'];
  readonly usedNodes?: readonly string[];
}

type PlanReply =
  | { readonly state: 'done' | 'busy' }
  | { readonly state: 'refused'; readonly message: string; readonly cell: string }
  | ({ readonly state: 'choice'; readonly key: string } & Omit<CodeChoice, 'answer'>)
  | { readonly state: 'planned'; readonly token: string; readonly cells: CellChange[] };

interface Action {
  readonly step: UndoStep;
  update: Uint8Array;
  /** Whether the layout is automatic after it. */
  isAutomatic: boolean;
}

export class FlowCode implements CodeWriter {
  private frame: CodeFrame | null = null;
  private current: CodeState = {
    isLinked: false,
    bindings: {},
    calls: {},
    choice: null,
    atCursor: [],
    isPending: false,
    isAutomatic: false,
    direction: 'right'
  };
  private readonly emitter = new Emitter();
  private queue: Action[] = [];
  private writing: Promise<boolean> | null = null;
  /** The flow without the queued actions. */
  private accepted: readonly Entry[] = [];
  /** The flow after the user's latest action. */
  private edited: readonly Entry[] = [];
  /** The action that ended the automatic layout. Its undo resumes that. */
  private firstMove: UndoStep | 'pending' | null = null;
  private isOver = false;
  private readonly spans = new CodeSpans(() => ({
    notebook: this.notebook,
    sources: new Map(this.frame?.cells),
    spans: this.frame?.spans ?? {}
  }));
  private typing: ReturnType<typeof setTimeout> | undefined;
  private hasTyped = false;
  /** Why the canvas is behind the code, or empty. */
  private behind = '';

  constructor(
    private readonly session: WriterRequest,
    private readonly saveFilesOf: SaveFilesOf
  ) {
    session.doc.onEdit(own => {
      if (own) this.edited = session.doc.getSnapshot().entries;
      else if (this.writing) this.restoreWaitingMove();
      else this.accepted = session.doc.getSnapshot().entries;
    });
    // queued ahead of React's rendering of the action, so that the kernel plans in the meantime
    session.doc.ydoc.on('beforeTransaction', ({ origin }) => {
      if (origin === session.doc && this.isActive) this.writing ??= this.drain();
    });
    session.signal.addEventListener('abort', () => {
      this.stop();
    });
  }

  get isActive(): boolean {
    return this.frame?.isActive ?? false;
  }

  private get notebook(): NotebookCode | undefined {
    return NotebookCode.of(this.frame?.session ?? '');
  }

  state = (): CodeState => this.current;

  subscribe = this.emitter.subscribe;

  take(frame: unknown): boolean {
    if (!isObject(frame) || frame['kind'] !== 'code') return false;
    this.frame = frame as unknown as CodeFrame;
    if (!this.writing) this.accepted = this.session.doc.getSnapshot().entries;
    this.notebook?.changed.connect(this.onChanged, this);
    this.notebook?.cursorMoved.connect(this.onCursor, this);
    if (!this.writing) this.followLayout();
    const { bindings, usedNodes = [] } = this.frame;
    this.set({ isLinked: true, bindings, usedNodes, calls: callsOf(this.frame) });
    this.spans.highlight();
    this.onChanged(this, false);
    return true;
  }

  // The transaction

  write(update: Uint8Array): void {
    const step = this.session.doc.lastStep;
    const last = this.queue.length > 1 ? this.queue.at(-1) : undefined; // the first is in progress
    const { isAutomatic } = this.current;
    if (this.firstMove === 'pending') this.firstMove = step;
    if (last?.step === step) last.update = Y.mergeUpdates([last.update, update]);
    else this.queue.push({ step, update, isAutomatic });
    this.writing ??= this.drain();
  }

  keepPositions(direction: Direction): void {
    this.firstMove = 'pending';
    this.set({ isAutomatic: false, direction });
  }

  /**
   * The kernel commits an edit of an automatic layout with the positions that the code gives. They
   * would overwrite those of a first move that waits behind this edit.
   */
  private restoreWaitingMove(): void {
    const { doc } = this.session;
    const isWaiting = this.queue[0]?.isAutomatic && !this.current.isAutomatic;
    if (!isWaiting || doc.lastStep.isReplay) return;
    doc.amend(writer => {
      for (const { id, x, y } of this.edited.filter(isPlaced)) writer.update(id, { x, y });
    });
  }

  /** Takes the layout from the kernel. An automatic one keeps the direction, for a redo. */
  private followLayout(): void {
    const { isAutomatic = false, direction = 'right' } = this.frame ?? {};
    this.set(isAutomatic ? { isAutomatic } : { isAutomatic, direction });
  }

  /** Switches the layout if the next action is the undo or redo of the first move. */
  private followFirstMove({ step }: Action): void {
    if (!step.isReplay || this.firstMove === 'pending' || step.id !== this.firstMove?.id) return;
    const isAutomatic = !this.queue[0]?.isAutomatic;
    for (const action of this.queue) action.isAutomatic = isAutomatic;
    this.set({ isAutomatic });
  }

  pending(next = ''): Promise<boolean> | null {
    const starts = MESSAGES.includes(next) && !this.session.live.state().running;
    const usesFlow = starts || COMMANDS.includes(next) || REQUESTS.includes(next);
    if (!usesFlow || !this.notebook) return next === 'stop' ? null : this.writing;
    const checked = Promise.resolve(this.writing ?? true).then(async isAccepted => {
      const refusal = await this.check();
      if (refusal) throw refusal;
      await this.saveFilesOf(this.session.doc.getSnapshot().entries);
      return isAccepted;
    });
    if (REQUESTS.includes(next)) return checked; // its sender shows the error
    return checked.catch((error: unknown) => {
      this.explain(error, 'The flow was not started.');
      return false;
    });
  }

  async moveChanges(): Promise<boolean> {
    const step = { id: '', isReplay: false };
    this.queue.push({ step, update: Y.mergeUpdates([]), isAutomatic: false });
    return (this.writing ??= this.drain());
  }

  lose(): void {
    if (this.writing) {
      this.session.doc.change(writer => {
        writer.replace(this.accepted);
      });
    }
    this.stop();
  }

  private stop(): void {
    this.isOver = true;
    this.current.choice?.answer(null);
    this.spans.clear();
    clearTimeout(this.typing);
    Signal.disconnectReceiver(this);
  }

  /** Writes the queued actions, and returns whether all of them were accepted. */
  private async drain(): Promise<boolean> {
    await Promise.resolve(); // leaves the Yjs transaction
    this.set({ isPending: true });
    let isAccepted = true;
    let previous: Action | undefined;
    for (let action = this.queue[0]; action && !this.isOver; action = this.queue[0]) {
      if (action !== previous) this.followFirstMove(action);
      previous = action;
      try {
        if (await this.attempt(action)) this.queue.shift();
        else await new Promise(resolve => setTimeout(resolve, RETRY_MS));
      } catch (error) {
        isAccepted = false;
        await this.revert(error);
      }
    }
    this.writing = null;
    this.accepted = this.session.doc.getSnapshot().entries;
    this.set({ isPending: false });
    return isAccepted && !this.isOver;
  }

  /** Returns whether the action is committed. If not, it must be tried again. */
  private async attempt(action: Action, choices: JsonObject = {}): Promise<boolean> {
    const { notebook } = this;
    if (!notebook) throw new Refusal('The notebook that built this flow is not open. Open it.');
    const { direction } = this.current;
    const reply = (await this.request('code.plan', {
      step: action.step.id,
      replay: action.step.isReplay,
      is_automatic: action.isAutomatic,
      direction,
      update: base64(action.update),
      sources: notebook.sources(),
      choices,
      page: PAGE
    })) as PlanReply | undefined;
    if (!reply || this.isOver) return false;
    if (reply.state === 'refused') throw new Refusal(reply.message, reply.cell);
    if (reply.state === 'choice') {
      return this.attempt(action, { ...choices, [reply.key]: await this.choose(reply) });
    }
    if (reply.state !== 'planned') return reply.state === 'done';
    const sources = new Map(notebook.sources());
    if (reply.cells.some(({ id, before }) => sources.get(id) !== before)) return false; // typed since
    const restore = writeCells(notebook.panel, reply.cells);
    const { doc } = this.session;
    doc.isAmending = this.queue.length === 1 && !action.step.isReplay && doc.getSnapshot().canUndo;
    const isCommitted = await this.insist('code.commit', { token: reply.token })
      .catch((error: unknown) => {
        restore();
        throw error;
      })
      .finally(() => {
        doc.isAmending = false;
      });
    if (isCommitted === false) restore(); // without a reply, the cell may have run its new text
    return isCommitted === true;
  }

  /** Repeats a request until the kernel replies. Returns null if the canvas ends first. */
  private async insist(question: string, args: JsonObject): Promise<unknown> {
    while (!this.isOver) {
      const reply = await this.request(question, args);
      if (reply !== undefined) return reply;
    }
    return null;
  }

  /** Returns the kernel's reply, or undefined if none came in time. */
  private async request(question: string, args: JsonObject): Promise<unknown> {
    try {
      return await this.session.ask(question, args);
    } catch (error) {
      if (isObject(error) && error['reason'] === 'Lost') return undefined; // an `AskError` of either bundle
      throw error;
    }
  }

  private choose({ question, options }: Omit<CodeChoice, 'answer'>): Promise<string> {
    return new Promise((resolve, reject) => {
      const answer = (value: string | null): void => {
        this.set({ choice: null });
        if (value === null) reject(new Refusal(''));
        else resolve(value);
      };
      this.set({ choice: { question, options, answer } });
    });
  }

  private async revert(error: unknown): Promise<void> {
    const update = base64(Y.mergeUpdates(this.queue.splice(0).map(action => action.update)));
    this.followLayout();
    if (!(error instanceof Refusal) || error.message) this.explain(error);
    await this.insist('code.revert', { update, page: PAGE }).catch((failure: unknown) => {
      this.session.live.say('error', reasonOf(failure));
    });
  }

  private explain(error: unknown, outcome = 'The change was not made.'): void {
    const { notebook } = this;
    const message = `${outcome} ${reasonOf(error)}`;
    const cell = error instanceof Refusal ? error.cell : '';
    const built = this.frame?.cells.map(([id]) => id) ?? [];
    const later = built.slice(Math.max(0, built.indexOf(cell)));
    const cells = cell
      ? (notebook?.cellsToRun([cell, ...later], this.frame?.widget ?? '') ?? [])
      : [];
    const label = cells.length === 1 ? 'Run the cell' : `Run ${cells.length} cells`;
    const run = (): void => void notebook?.run(cells);
    this.session.live.say('error', message, cells.length > 0 ? { label, run } : undefined);
  }

  /** Shows whether the cells differ from the flow. Undo and redo in a cell take the canvas along. */
  private async check(): Promise<Refusal | null> {
    const { notebook, hasTyped } = this;
    if (!notebook || this.isOver) return null;
    this.hasTyped = false;
    const args = { sources: notebook.sources(), page: PAGE, has_typed: hasTyped };
    const reply = (await this.request('code.check', args)) as PlanReply | undefined;
    if (!reply || reply.state === 'busy') {
      this.hasTyped ||= hasTyped;
      await new Promise(resolve => setTimeout(resolve, RETRY_MS));
      await this.writing;
      return this.check();
    }
    const refusal = reply.state === 'refused' ? new Refusal(reply.message, reply.cell) : null;
    const { live } = this.session;
    const isResolved = this.behind !== '' && this.behind !== refusal?.message;
    if (isResolved && live.notice()?.message.endsWith(this.behind)) live.dismiss();
    this.behind = refusal?.message ?? '';
    live.setBanner(refusal ? `The canvas is behind the code. ${refusal.message}` : '');
    return refusal;
  }

  private onChanged(_: unknown, hasTyped: boolean): void {
    this.hasTyped ||= hasTyped;
    clearTimeout(this.typing);
    this.typing = setTimeout(() => {
      if (this.writing) this.onChanged(this, false);
      else {
        this.check().catch((error: unknown) => {
          if (!this.isOver) this.session.live.say('error', reasonOf(error));
        });
      }
      this.spans.highlight();
    }, TYPING_MS);
  }

  // Nodes and their code

  highlight(nodes: ReadonlySet<string>): void {
    this.spans.highlight(nodes);
  }

  reveal(node: string): void {
    this.spans.reveal(node);
  }

  private onCursor(_: unknown, cursor: Cursor | null): void {
    const atCursor = this.spans.nodesAt(cursor);
    if (atCursor.join() !== this.current.atCursor.join()) this.set({ atCursor });
  }

  viewport(tab: string): Viewport | undefined {
    const { x, y, zoom } = objectOf(this.viewports()[tab]);
    const isValid = typeof x === 'number' && typeof y === 'number' && typeof zoom === 'number';
    return isValid && zoom > 0 ? { x, y, zoom } : undefined;
  }

  storeViewport(tab: string, viewport: Viewport | null): void {
    const { [tab]: before, ...others } = this.viewports();
    if (!this.frame?.isActive || (!before && !viewport)) return;
    const own = viewport && {
      x: Math.round(viewport.x),
      y: Math.round(viewport.y),
      zoom: Number(viewport.zoom.toFixed(2))
    };
    const views = own ? { ...others, [tab]: own } : others;
    this.notebook?.storeLayout(this.frame.key, { ...this.frame.owner, views });
  }

  private viewports(): Record<string, unknown> {
    return objectOf(this.notebook?.layout(this.frame?.key ?? '')['views']);
  }

  private set(change: Partial<CodeState>): void {
    this.current = { ...this.current, ...change };
    this.emitter.emit();
  }
}

/** Returns the text of each node's call, without the indentation of its first line. */
function callsOf({ cells, spans }: CodeFrame): CodeState['calls'] {
  const sources = new Map(cells);
  const calls: Record<string, string> = {};
  for (const [id, { cell, start, end }] of Object.entries(spans)) {
    const source = sources.get(cell) ?? '';
    const lineStart = source.slice(0, start).lastIndexOf('\n') + 1;
    const indentation = ' '.repeat(source.slice(lineStart, start).search(/[^ ]|$/));
    calls[id] = source.slice(start, end).replaceAll(`\n${indentation}`, '\n');
  }
  return calls;
}

function base64(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(''));
}
