/**
 * The store for a run's live state: counts, metrics, statuses, events and debugger state, and the
 * canvas's notices and banner. It batches frames and notifies the subscribers of the changed topics
 * once per repaint.
 */

import {
  NO_DEBUGGER,
  NO_RECORDING,
  type DebuggerState,
  type ReplayState,
  type RecordingState
} from './debugger.js';
import { sameJson } from './entry.js';
import type {
  DisplayEvent,
  Frame,
  FreshnessFrame,
  ChangesFrame,
  LiveFrame,
  LogEvent,
  NodeLive,
  NodeMetrics,
  ProblemNote,
  RunEvent,
  StateFrame,
  TabEngine,
  TablesFrame,
  Verdict
} from './frames.js';
import { joinChunk } from './chunks.js';
import type { ValueSource } from './value.js';
import type { RowPath } from './rowViews.js';

/** The number of events retained. The run's log has all of them. */
export const MAX_EVENTS = 5000;

const QUIET: NodeLive = { received: 0, sent: [], errors: 0, status: null };

export interface Notice {
  /** `warn` means that a user action was refused. Such a notice is dismissed automatically. */
  readonly level: 'error' | 'warn' | 'info';
  readonly message: string;
  /** Something to do about it, as a button. */
  readonly offer?: NoticeAction;
}

export interface NoticeAction {
  readonly label: string;
  readonly run: () => void;
}

export interface NumberedEvent {
  readonly number: number;
  readonly event: RunEvent;
}

/** A value that the user pinned in the debug panel. */
export interface Pinned {
  readonly value: unknown;
  readonly source: ValueSource | undefined;
  readonly path: readonly (string | number)[];
}

/** Changes since a node displayed its chart. */
export interface SinceDisplay {
  readonly isOfEarlierRun: boolean;
  /** The nodes that have reported an error. */
  readonly failed: readonly string[];
}

const NOTHING_SINCE: SinceDisplay = { isOfEarlierRun: false, failed: [] };

/** A subscription topic: everything, one subject or one node (`node:ID`). */
export type Topic =
  | ''
  | 'events'
  | 'displays'
  | 'state'
  | 'notes'
  | 'pins'
  | 'debugger'
  | 'recording'
  | 'moment'
  | 'rowPath'
  | 'kept'
  | 'failures'
  | 'freshness'
  | 'tables'
  | 'proposal'
  | 'copies'
  | 'engines'
  | `node:${string}`;

export interface Place {
  /** Names of the partitions; more than one for nodes that listen to others. */
  readonly partitions: readonly string[];
  readonly workers: readonly string[];
  /** Number of the first partition in the deployment: its color. */
  readonly color: number;
}

export interface LiveStore {
  /** Subscribes to a topic, or to all changes if there is none. */
  subscribe(listener: () => void, topic?: Topic): () => void;
  /** Makes the data panel request its data again. */
  dataChanged(): void;
  node(id: string): NodeLive;
  metrics(id: string): NodeMetrics | undefined;
  problemsOf(id: string): readonly ProblemNote[];
  /** The nodes whose latest message failed, each with the error if it was logged. */
  failures(): ReadonlyMap<string, string>;
  /** Where a node runs; undefined while all of the flow runs in one place. */
  place(id: string): Place | undefined;
  events(): readonly NumberedEvent[];
  /** How many events came too fast to be shown, since the panel was cleared. */
  dropped(): number;
  display(node: string): DisplayEvent | undefined;
  displays(): readonly DisplayEvent[];
  sinceDisplay(node: string): SinceDisplay;
  pinned(): readonly Pinned[];
  pin(item: Pinned): void;
  unpin(item: Pinned): void;
  debugger(): DebuggerState;
  setDebugger(state: DebuggerState): void;
  recording(): RecordingState;
  setRecording(state: RecordingState): void;
  /** The recorded step that the canvas shows instead of the run, or null. */
  moment(): ReplayState | null;
  setMoment(moment: ReplayState | null): void;
  /** The path of the row that the data panel traces. */
  rowPath(): RowPath | null;
  setRowPath(path: RowPath | null): void;
  state(): StateFrame;
  /** The verdict of the run in the kernel; null if there is none. Its topic is `state`. */
  verdict(): Verdict | null;
  /** The edits that are stored in a notebook; null where no code builds the flow. */
  kept(): ChangesFrame | null;
  freshness(): FreshnessFrame;
  proposal(): string;
  tables(): TablesFrame['tables'];
  /** The engine of each tab. Empty if Python runs them all or nothing is running. */
  engines(): ReadonlyMap<string, TabEngine>;
  notice(): Notice | null;
  /** A persistent banner over the canvas, such as for a lost kernel. Empty if there is none. */
  banner(): string;
  /** Shows a notice to the user. */
  say(level: Notice['level'], message: string, offer?: NoticeAction): void;
  readonly dismiss: () => void;
  readonly clear: () => void;
}

export const IDLE: StateFrame = {
  kind: 'state',
  running: false,
  where: 'kernel',
  problems: [],
  message: ''
};

export const NO_FRESHNESS: FreshnessFrame = {
  kind: 'freshness',
  stale: new Set(),
  reused: new Set()
};

const NO_PROBLEMS: readonly ProblemNote[] = [];

/** Without a new error, the node has sent something, set another status or taken another message. */
function hasProgressed(before: NodeLive, now: NodeLive): boolean {
  if (now.received > before.received || !sameJson(before.sent, now.sent)) return true;
  return now.status?.fill === 'green' && !sameJson(before.status, now.status);
}

function hasEverSucceeded(node: NodeLive): boolean {
  return node.received > node.errors || node.sent.some(count => count > 0);
}

/** The number of lines searched for an identical warning. */
const FOLDED_LINES = 20;

/** Counts a repeated warning in its earlier line, in place; false when it needs a line of its own. */
function foldWarning(log: NumberedEvent[], event: LogEvent, runStart: number): boolean {
  if (event.level !== 'warn') return false;
  for (let index = log.length - 1; index >= log.length - FOLDED_LINES; index -= 1) {
    const line = log[index];
    if (!line || line.number <= runStart) break;
    const previous = line.event;
    if (previous.kind !== 'log' || previous.level !== 'warn') continue;
    if (previous.node !== event.node || previous.text !== event.text) continue;
    log[index] = { ...line, event: { ...event, count: (previous.count ?? 1) + 1 } };
    return true;
  }
  return false;
}

export class Live implements LiveStore {
  private readonly listeners = new Map<Topic, Set<() => void>>();
  private readonly nodes = new Map<string, NodeLive>();
  private readonly measured = new Map<string, NodeMetrics>();
  private readonly shown = new Map<string, DisplayEvent>();
  private shownList: readonly DisplayEvent[] = [];
  private readonly since = new Map<string, SinceDisplay>();
  private problems = new Map<string, ProblemNote[]>();
  private places: ReadonlyMap<string, Place> = new Map();
  private log: readonly NumberedEvent[] = [];
  private lost = 0;
  private failed: ReadonlyMap<string, string> = new Map();
  /** The number of the last event before this run. */
  private runStart = 0;
  private pins: readonly Pinned[] = [];
  private debugging: DebuggerState = NO_DEBUGGER;
  private recorded: RecordingState = NO_RECORDING;
  private shownMoment: ReplayState | null = null;
  private shownRowPath: RowPath | null = null;
  private current: StateFrame = IDLE;
  private lastVerdict: Verdict | null = null;
  private edits: ChangesFrame | null = null;
  private marks = NO_FRESHNESS;
  private proposalId = '';
  private variables: TablesFrame['tables'] = [];
  private tabEngines: ReadonlyMap<string, TabEngine> = new Map();
  private note: Notice | null = null;
  private bannerText = '';
  private nextNumber = 0;
  private readonly changed = new Set<Topic>();

  /**
   * @param schedule Calls back before the next repaint (`requestAnimationFrame`), or later.
   */
  constructor(private readonly schedule: (callback: () => void) => void) {}

  /** Applies a frame. Listeners are notified at the next repaint. */
  take(frame: Frame): void {
    switch (frame.kind) {
      case 'live':
        this.takeLive(frame);
        break;
      case 'state':
        this.takeState(frame);
        break;
      case 'kept':
        this.edits = frame;
        this.notify('kept');
        break;
      case 'freshness':
        this.marks = frame;
        this.notify('freshness');
        break;
      case 'copies':
        this.notify('copies');
        break;
      case 'proposal':
        this.proposalId = frame.id;
        this.notify('proposal');
        break;
      case 'tables':
        this.variables = frame.tables;
        this.notify('tables');
        break;
      case 'notice':
        this.note = { level: frame.level, message: frame.message };
        this.notify('notes');
        break;
    }
  }

  say(level: Notice['level'], message: string, offer?: NoticeAction): void {
    this.note = { level, message, ...(offer ? { offer } : {}) };
    this.notify('notes');
  }

  subscribe = (listener: () => void, topic: Topic = ''): (() => void) => {
    const set = this.listeners.get(topic) ?? new Set();
    this.listeners.set(topic, set.add(listener));
    return () => {
      set.delete(listener);
      if (set.size === 0 && this.listeners.get(topic) === set) this.listeners.delete(topic);
    };
  };

  node = (id: string): NodeLive => this.nodes.get(id) ?? QUIET;
  metrics = (id: string): NodeMetrics | undefined => this.measured.get(id);
  problemsOf = (id: string): readonly ProblemNote[] => this.problems.get(id) ?? NO_PROBLEMS;
  place = (id: string): Place | undefined => this.places.get(id);
  failures = (): ReadonlyMap<string, string> => this.failed;
  events = (): readonly NumberedEvent[] => this.log;
  dropped = (): number => this.lost;
  display = (node: string): DisplayEvent | undefined => this.shown.get(node);
  displays = (): readonly DisplayEvent[] => this.shownList;
  sinceDisplay = (node: string): SinceDisplay => this.since.get(node) ?? NOTHING_SINCE;
  pinned = (): readonly Pinned[] => this.pins;
  verdict = (): Verdict | null => (this.current.where === 'kernel' ? this.lastVerdict : null);
  debugger = (): DebuggerState => this.debugging;
  recording = (): RecordingState => this.recorded;
  rowPath = (): RowPath | null => this.shownRowPath;
  moment = (): ReplayState | null => this.shownMoment;
  state = (): StateFrame => this.current;
  kept = (): ChangesFrame | null => this.edits;
  freshness = (): FreshnessFrame => this.marks;
  proposal = (): string => this.proposalId;
  tables = (): TablesFrame['tables'] => this.variables;
  engines = (): ReadonlyMap<string, TabEngine> => this.tabEngines;
  notice = (): Notice | null => this.note;
  banner = (): string => this.bannerText;

  setBanner(text: string): void {
    if (text === this.bannerText) return;
    this.bannerText = text;
    this.notify('notes');
  }

  dismiss = (): void => {
    this.note = null;
    this.notify('notes');
  };

  clear = (): void => {
    this.log = [];
    this.lost = 0;
    this.notify('events');
  };

  pin = (item: Pinned): void => {
    this.pins = [...this.pins, item];
    this.notify('pins');
  };

  unpin = (item: Pinned): void => {
    this.pins = this.pins.filter(other => other !== item);
    this.notify('pins');
  };

  /** Sets where the nodes of a deployment run, until it stops. */
  setPlaces = (places: ReadonlyMap<string, Place>): void => {
    const before = this.places;
    this.places = places;
    for (const id of new Set([...before.keys(), ...places.keys()])) {
      if (!sameJson(before.get(id), places.get(id))) this.notify(`node:${id}`);
    }
  };

  setDebugger = (state: DebuggerState): void => {
    this.debugging = state;
    this.notify('debugger');
  };

  setRecording = (state: RecordingState): void => {
    this.recorded = state;
    this.notify('recording');
  };

  dataChanged(): void {
    this.notify('');
  }

  setRowPath = (path: RowPath | null): void => {
    this.shownRowPath = path;
    this.notify('rowPath');
  };

  setMoment = (moment: ReplayState | null): void => {
    this.shownMoment = moment;
    this.notify('moment');
  };

  private takeLive(frame: LiveFrame): void {
    if (frame.revised) for (const id of this.failed.keys()) this.setFailure(id, null);
    for (const [id, node] of Object.entries(frame.nodes)) {
      const before = this.node(id);
      const now = { ...before, ...node };
      // a deployment's first counts cover its whole life, so their errors may be long past
      const isHistory = this.current.where === 'deployment' && !this.nodes.has(id);
      const hasFailed = now.errors > before.errors && !(isHistory && hasEverSucceeded(now));
      this.nodes.set(id, now);
      if (hasFailed) this.setFailure(id, this.failed.get(id) ?? '');
      else if (now.errors < before.errors || hasProgressed(before, now)) this.setFailure(id, null);
      this.notify(`node:${id}`);
    }
    for (const event of frame.events) {
      if (event.kind === 'log' && event.level === 'error' && this.failed.has(event.node)) {
        this.setFailure(event.node, event.text);
      }
    }
    // a stopped run's last frame may arrive after the state frame
    for (const [id, metrics] of this.current.waits ? [] : Object.entries(frame.metrics)) {
      this.measured.set(id, metrics);
      this.notify(`node:${id}`);
    }
    // a run that has ended with `flow.run(wait=True)` still shows whether it finished or failed
    const hasEnded = frame.verdict?.state === 'finished' || frame.verdict?.state === 'failed';
    if (frame.verdict && (this.current.running || hasEnded)) {
      this.lastVerdict = frame.verdict;
      this.notify('state');
    }
    if (frame.engines) this.setEngines(frame.engines);
    if (frame.debugger) this.setDebugger(frame.debugger);
    if (!frame.replay || this.log.length === 0) this.append(frame.events, frame.dropped);
  }

  private setEngines(engines: ReadonlyMap<string, TabEngine>): void {
    this.tabEngines = engines;
    this.notify('engines');
  }

  private setFailure(id: string, error: string | null): void {
    if ((this.failed.get(id) ?? null) === error) return;
    const failed = new Map(this.failed);
    if (error === null) failed.delete(id);
    else failed.set(id, error);
    this.failed = failed;
    this.notify('failures');
    this.notify(`node:${id}`);
  }

  private takeState(frame: StateFrame): void {
    if (frame.running && !this.current.running) {
      const ids = [...this.nodes.keys(), ...this.measured.keys()];
      for (const id of this.shown.keys()) this.since.set(id, { isOfEarlierRun: true, failed: [] });
      if (this.shown.size > 0) this.notify('displays');
      for (const id of this.failed.keys()) this.setFailure(id, null);
      this.runStart = this.nextNumber;
      this.nodes.clear();
      this.measured.clear();
      for (const id of ids) this.notify(`node:${id}`);
    }
    if (frame.waits) {
      const ids = [...this.measured.keys()];
      this.measured.clear();
      for (const id of ids) this.notify(`node:${id}`);
    } else if (!frame.running) {
      for (const [id, metrics] of this.measured) {
        this.measured.set(id, { ...metrics, rate: 0, sendRates: [] }); // nothing flows any more
        this.notify(`node:${id}`);
      }
    }
    if (!frame.running || frame.where === 'kernel') this.setPlaces(new Map());
    if (this.current.running && (!frame.running || frame.where !== this.current.where)) {
      this.setEngines(new Map());
    }
    if (!frame.running) this.lastVerdict = null;
    const before = this.problems;
    this.current = frame;
    this.problems = new Map();
    for (const item of frame.problems) {
      this.problems.set(item.node, [...(this.problems.get(item.node) ?? []), item]);
    }
    for (const id of [...before.keys(), ...this.problems.keys()]) this.notify(`node:${id}`);
    this.notify('state');
    if (this.marks !== NO_FRESHNESS) this.notify('freshness'); // a deployment hides the marks
  }

  private append(events: readonly RunEvent[], dropped: number): void {
    const fresh = events.filter(event => event.kind !== 'display');
    if (fresh.length > 0) {
      const log = [...this.log];
      for (const event of fresh) {
        if (event.kind === 'debug' && joinChunk(log, event)) continue;
        if (event.kind === 'log' && foldWarning(log, event, this.runStart)) continue;
        log.push({ number: (this.nextNumber += 1), event });
      }
      this.log = log.slice(-MAX_EVENTS);
    }
    for (const event of events) {
      if (event.kind === 'display') {
        this.shown.set(event.node, event);
        this.since.delete(event.node);
      } else if (event.kind === 'log' && event.level === 'error') this.noteFailure(event.node);
    }
    this.lost += dropped;
    if (fresh.length > 0 || dropped > 0) this.notify('events');
    if (events.length > fresh.length) {
      this.shownList = [...this.shown.values()];
      for (const event of events) if (event.kind === 'display') this.notify(`node:${event.node}`);
      this.notify('displays');
    }
  }

  private noteFailure(node: string): void {
    for (const id of this.shown.keys()) {
      const since = this.sinceDisplay(id);
      if (since.failed.includes(node)) continue;
      this.since.set(id, { ...since, failed: [...since.failed, node] });
      this.notify('displays');
    }
  }

  private notify(topic: Topic): void {
    const due = this.changed.size > 0;
    this.changed.add(topic);
    if (due) return;
    this.schedule(() => {
      const topics = [...this.changed];
      this.changed.clear();
      const listeners = new Set<() => void>(this.listeners.get(''));
      for (const each of topics) {
        for (const listener of this.listeners.get(each) ?? []) listeners.add(listener);
      }
      for (const listener of listeners) listener();
    });
  }
}
