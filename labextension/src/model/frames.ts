/** Types and parsers for a run's live frames, sent over the kernel's comm or a WebSocket. */

import { parseDebugger, type DebuggerState } from './debugger.js';
import { isObject, textOf } from './entry.js';

/** The progress of a loop. */
export interface ItemStates {
  readonly total: number;
  readonly counts: Readonly<Record<string, number>>;
  /** Those of its first items. */
  readonly states: readonly string[];
}

export interface NodeStatus {
  readonly fill: string;
  readonly shape: string;
  readonly text: string;
  /** How long the work took that the status describes. */
  readonly durationS?: number;
  /** A part of the text that stands out, such as a join's count of rows without a match. */
  readonly highlight?: string;
  readonly items?: ItemStates;
}

export interface NodeLive {
  readonly received: number;
  readonly sent: readonly number[];
  readonly errors: number;
  readonly status: NodeStatus | null;
}

export interface DebugEvent {
  readonly kind: 'debug';
  readonly node: string;
  readonly name: string;
  readonly property: string;
  readonly topic: string;
  readonly value: unknown;
  readonly msgid: string;
  /** A handle for fetching the full `value` and `msg`. Null if they are complete. */
  readonly ref: number | null;
  /** The message, if it is complete. */
  readonly msg: unknown;
  /** The stream that this message is a chunk of, and the chunk's kind. */
  readonly piece?: { readonly id: string; readonly kind: string };
  readonly time: number;
}

export interface BreakpointEvent {
  readonly kind: 'breakpoint';
  readonly node: string;
  readonly source: string;
  readonly port: number;
  readonly held: number;
  readonly msg: unknown;
  readonly ref: number | null;
  readonly time: number;
}

export interface LogEvent {
  readonly kind: 'log';
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly node: string;
  readonly text: string;
  readonly time: number;
  /** The object that a function logged, and the reference to all of it. */
  readonly value?: unknown;
  readonly ref?: number;
  /** The number of times the warning occurred. Absent if once. */
  readonly count?: number;
}

export interface DisplayEvent {
  readonly kind: 'display';
  readonly node: string;
  readonly bundle: Readonly<Record<string, unknown>>;
  readonly time: number;
}

export type RunEvent = DebugEvent | LogEvent | DisplayEvent | BreakpointEvent;

/** Recent and cumulative metrics; see `vgd_kernel/engine/measurement/metrics.py`. */
export interface NodeMetrics {
  /** Recent messages received per second. */
  readonly rate: number;
  readonly p50Us: number;
  readonly p99Us: number;
  /** How many messages the percentiles are based on. */
  readonly timed: number;
  /** Part (0 to 1) of the time that all nodes took. */
  readonly share: number;
  /** Recent messages sent per second, by output. */
  readonly sendRates: readonly number[];
}

export interface ProblemNote {
  readonly severity: 'error' | 'warning';
  readonly node: string;
  readonly field: string;
  /** The full message, with the location, problem, node name and tab. */
  readonly text: string;
  /** The problem and its remedy, without the location. */
  readonly finding?: string;
  /** The problem's code, such as `unknown-type`; see `vgd_kernel/model/errors.py`. */
  readonly code?: string;
}

/** The engine that runs a tab; see `vgd_kernel/engine/planning/islands.py`. */
export interface TabEngine {
  readonly name: 'Python' | 'Node-RED';
  readonly reason: string;
}

/** The state of a run in a kernel; see `vgd_kernel/engine/reporting/verdict.py`. */
export interface Verdict {
  /** `ready`, `running`, `listening`, `finished` or `failed`. */
  readonly state: string;
  /** Such as "Finished in 0.4 s". */
  readonly text: string;
  /** Why the run does not succeed; else empty. */
  readonly reason: string;
}

export interface LiveFrame {
  readonly kind: 'live';
  readonly nodes: Readonly<Record<string, Partial<NodeLive>>>;
  readonly events: readonly RunEvent[];
  readonly metrics: Readonly<Record<string, NodeMetrics>>;
  /** Events that came too fast to be shown. */
  readonly dropped: number;
  /** Present when it changed. */
  readonly debugger?: DebuggerState;
  /** Present when it changed. */
  readonly verdict?: Verdict;
  /** By tab; present when it changed, and empty if Python runs all tabs. */
  readonly engines?: ReadonlyMap<string, TabEngine>;
  /** A deployment has a new revision, so the errors until now are not its own. */
  readonly revised?: true;
  /** The frame repeats what this view may have seen already. */
  readonly replay: boolean;
}

export interface StateFrame {
  readonly kind: 'state';
  readonly running: boolean;
  /** The flow should run, but no part of it can. The message gives the reason. */
  readonly waits?: boolean;
  /** It runs, but a node was left out or a source does not work; the message says which. */
  readonly degraded?: boolean;
  /** The flow was edited since it was started. */
  readonly edited?: boolean;
  /** The state as it was received, for the fields that features read. */
  readonly raw?: Readonly<Record<string, unknown>>;
  readonly where: 'kernel' | 'deployment';
  readonly problems: readonly ProblemNote[];
  readonly message: string;
}

export interface NoticeFrame {
  readonly kind: 'notice';
  readonly level: 'error' | 'info';
  readonly message: string;
}

/** One difference between the canvas and the code, in words. */
export interface Override {
  readonly node: string;
  readonly text: string;
}

/** The canvas changes in a notebook that are not in its code. */
export interface ChangesFrame {
  readonly kind: 'kept';
  readonly edits: number;
  readonly overrides: readonly Override[];
  /** Identifies the flow within its notebook. */
  readonly key: string;
  /** Why the notebook's changes cannot be read or are unclear, as a sentence; else empty. */
  readonly missing: string;
  /** The candidate sources of the changes if that is ambiguous, or else null. */
  readonly choices: readonly string[] | null;
  /** The front end saves the changes with the notebook only after the cell has run again. */
  readonly needsRun: boolean;
}

/** The ids of the nodes that an edit has outdated, and of those whose results were reused. */
export interface FreshnessFrame {
  readonly kind: 'freshness';
  readonly stale: ReadonlySet<string>;
  readonly reused: ReadonlySet<string>;
}

/** The variables of the kernel that hold tables. */
export interface TablesFrame {
  readonly kind: 'tables';
  readonly tables: readonly { name: string; rows: number; columns: number }[];
}

/** The pending proposal of `flow.assist`; the id is empty if there is none. */
export interface ProposalFrame {
  readonly kind: 'proposal';
  readonly id: string;
}

/** The flow's jobs or deployments may have changed. */
export interface CopiesFrame {
  readonly kind: 'copies';
}

export type Frame =
  | CopiesFrame
  | ProposalFrame
  | LiveFrame
  | StateFrame
  | NoticeFrame
  | ChangesFrame
  | FreshnessFrame
  | TablesFrame;

/** Parses a frame. Returns null for an unknown kind, which a newer kernel may send. */
export function parseFrame(data: unknown): Frame | null {
  if (!isObject(data)) return null;
  switch (data['kind']) {
    case 'live':
      return {
        kind: 'live',
        nodes: parseNodes(data['nodes']),
        events: list(data['events'])
          .map(parseEvent)
          .filter(event => event !== null),
        metrics: parseMetrics(data['metrics']),
        dropped: count(data['dropped']),
        ...('debugger' in data ? { debugger: parseDebugger(data['debugger']) } : {}),
        ...(isObject(data['engines']) ? { engines: parseEngines(data['engines']) } : {}),
        ...(isObject(data['verdict']) ? { verdict: parseVerdict(data['verdict']) } : {}),
        ...(data['revised'] === true ? { revised: true } : {}),
        replay: data['replay'] === true
      };
    case 'state':
      return {
        kind: 'state',
        running: data['running'] === true,
        waits: data['waits'] === true,
        ...(data['degraded'] === true ? { degraded: true } : {}),
        where: data['where'] === 'deployment' ? 'deployment' : 'kernel',
        problems: parseProblems(data['problems']),
        message: textOf(data['message']),
        edited: data['edited'] === true,
        raw: data
      };
    case 'notice':
      return {
        kind: 'notice',
        level: data['level'] === 'error' ? 'error' : 'info',
        message: textOf(data['message'])
      };
    case 'freshness':
      return {
        kind: 'freshness',
        stale: new Set(list(data['stale']).map(id => textOf(id))),
        reused: new Set(list(data['reused']).map(id => textOf(id)))
      };
    case 'copies':
      return { kind: 'copies' };
    case 'proposal':
      return { kind: 'proposal', id: textOf(data['id']) };
    case 'tables':
      return {
        kind: 'tables',
        tables: list(data['tables'])
          .filter(isObject)
          .map(({ name, rows, columns }) => ({
            name: textOf(name),
            rows: count(rows),
            columns: count(columns)
          }))
      };
    case 'kept':
      return {
        kind: 'kept',
        edits: count(data['edits']),
        overrides: parseOverrides(data['overrides']),
        key: textOf(data['key']),
        missing: textOf(data['missing']),
        choices: 'choices' in data ? list(data['choices']).map(each => textOf(each)) : null,
        needsRun: data['needsRun'] === true
      };
    default:
      return null;
  }
}

export function parseOverrides(data: unknown): Override[] {
  return list(data)
    .map(list)
    .map(([node, text]) => ({ node: textOf(node), text: textOf(text) }));
}

export function parseProblems(data: unknown): ProblemNote[] {
  return list(data)
    .filter(isObject)
    .map(item => ({
      severity: item['severity'] === 'warning' ? 'warning' : 'error',
      node: textOf(item['node']),
      field: textOf(item['field']),
      text: textOf(item['text']),
      ...(typeof item['seen'] === 'string'
        ? {
            finding: `${[item['seen'].replace(/\.$/, ''), textOf(item['expected'])].filter(Boolean).join('; expected ')}. ${textOf(item['action'])}`,
            code: textOf(item['code'])
          }
        : {})
    }));
}

function list(data: unknown): readonly unknown[] {
  return Array.isArray(data) ? data : [];
}

function count(data: unknown): number {
  return typeof data === 'number' && data >= 0 ? data : 0;
}

function parseMetrics(data: unknown): Record<string, NodeMetrics> {
  if (!isObject(data)) return {};
  const metrics: Record<string, NodeMetrics> = {};
  for (const [id, item] of Object.entries(data)) {
    if (!isObject(item)) continue;
    metrics[id] = {
      rate: count(item['rate']),
      p50Us: count(item['p50_us']),
      p99Us: count(item['p99_us']),
      timed: count(item['timed']),
      share: count(item['time_share']),
      sendRates: list(item['ports']).map(port => (isObject(port) ? count(port['rate']) : 0))
    };
  }
  return metrics;
}

function parseVerdict({ state, text, reason }: Readonly<Record<string, unknown>>): Verdict {
  return { state: textOf(state), text: textOf(text), reason: textOf(reason) };
}

function parseEngines(data: Record<string, unknown>): Map<string, TabEngine> {
  const engines = new Map<string, TabEngine>();
  for (const [tab, item] of Object.entries(data)) {
    if (!isObject(item)) continue;
    const name = item['engine'] === 'node-red' ? 'Node-RED' : 'Python';
    engines.set(tab, { name, reason: textOf(item['reason']) });
  }
  return engines;
}

function parseNodes(data: unknown): Record<string, Partial<NodeLive>> {
  if (!isObject(data)) return {};
  const nodes: Record<string, Partial<NodeLive>> = {};
  for (const [id, node] of Object.entries(data)) if (isObject(node)) nodes[id] = parseNode(node);
  return nodes;
}

function parseNode(node: Record<string, unknown>): Partial<NodeLive> {
  return {
    ...('received' in node ? { received: count(node['received']) } : {}),
    ...('sent' in node ? { sent: list(node['sent']).map(count) } : {}),
    ...('errors' in node ? { errors: count(node['errors']) } : {}),
    ...('status' in node ? { status: parseStatus(node['status']) } : {})
  };
}

function parseStatus(data: unknown): NodeStatus | null {
  if (!isObject(data)) return null;
  const status = {
    fill: textOf(data['fill']),
    shape: textOf(data['shape']),
    text: textOf(data['text']),
    ...(typeof data['duration_s'] === 'number' && { durationS: data['duration_s'] }),
    ...(typeof data['highlight'] === 'string' && { highlight: data['highlight'] }),
    ...(isObject(data['items']) && { items: data['items'] as unknown as ItemStates })
  };
  return status.fill || status.shape || status.text ? status : null;
}

const LEVELS = ['debug', 'info', 'warn', 'error'] as const;

function parseEvent(data: unknown): RunEvent | null {
  if (!isObject(data)) return null;
  const node = textOf(data['node']);
  const time = typeof data['time'] === 'number' ? data['time'] : 0;
  const { piece } = data;
  switch (data['kind']) {
    case 'debug':
      return {
        kind: 'debug',
        node,
        name: textOf(data['name']),
        property: textOf(data['property']) || 'payload',
        topic: textOf(data['topic']),
        value: data['value'],
        msgid: textOf(data['msgid']),
        ref: typeof data['ref'] === 'number' ? data['ref'] : null,
        msg: data['msg'],
        ...(isObject(piece) && { piece: { id: textOf(piece['id']), kind: textOf(piece['kind']) } }),
        time
      };
    case 'breakpoint':
      return {
        kind: 'breakpoint',
        node,
        source: textOf(data['source']),
        port: count(data['port']),
        held: count(data['held']),
        msg: data['msg'],
        ref: typeof data['ref'] === 'number' ? data['ref'] : null,
        time
      };
    case 'log': {
      const level = LEVELS.find(item => item === data['level']) ?? 'info';
      const { value, ref } = data;
      const logged = typeof ref === 'number' && { value, ref };
      return { kind: 'log', level, node, text: textOf(data['text']), time, ...logged };
    }
    case 'display':
      return {
        kind: 'display',
        node,
        bundle: isObject(data['bundle']) ? data['bundle'] : {},
        time
      };
    default:
      return null;
  }
}
