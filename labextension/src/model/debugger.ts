/** Types and parsers for the debugger state and for the steps of a recording. */

import { isObject, numberOf, objectsOf, textOf } from './entry.js';

/** A breakpoint location: a node's input, or one wire into it. */
export interface DebugPlace {
  readonly node: string;
  /** Id of the node at the start of the wire; empty for the input of the node. */
  readonly source: string;
  readonly port: number;
}

export interface Breakpoint extends DebugPlace {
  readonly condition: string;
  readonly language: 'python' | 'jsonata';
  readonly pauseAll: boolean;
  /** It is set in the run; false without a run, and when its node does not run. */
  readonly set: boolean;
}

export interface HeldMessage extends DebugPlace {
  readonly id: number;
  readonly msg: unknown;
  readonly ref: number | null;
}

export interface DebuggerState {
  readonly paused: boolean;
  readonly breakpoints: readonly Breakpoint[];
  readonly held: readonly HeldMessage[];
  /** The number of paused messages, including those not listed. */
  readonly waiting: number;
}

export const NO_DEBUGGER: DebuggerState = { paused: false, breakpoints: [], held: [], waiting: 0 };

export interface RecordingState {
  readonly running: boolean;
  readonly steps: number;
  readonly seconds: number;
  readonly lost: number;
}

export const NO_RECORDING: RecordingState = { running: false, steps: 0, seconds: 0, lost: 0 };

/** A recorded run after some deliveries. */
export interface ReplayState {
  readonly step: number;
  readonly time: number;
  readonly received: Readonly<Record<string, unknown>>;
  readonly last: Readonly<Record<string, unknown>>;
  readonly context: readonly {
    readonly scope: string;
    readonly key: string;
    readonly value: unknown;
  }[];
  /** The delivery that led here; null at the start. */
  readonly delivery: (DebugPlace & { readonly msg: unknown; readonly ref: number | null }) | null;
}

export function parseDebugger(data: unknown): DebuggerState {
  if (!isObject(data)) return NO_DEBUGGER;
  return {
    paused: data['paused'] === true,
    breakpoints: objectsOf(data['breakpoints']).map(item => ({
      ...placeOf(item),
      condition: textOf(item['condition']),
      language: item['language'] === 'jsonata' ? 'jsonata' : 'python',
      pauseAll: item['pause_all'] === true,
      set: item['set'] === true
    })),
    held: objectsOf(data['held']).map(item => ({
      ...placeOf(item),
      id: numberOf(item['id']),
      msg: item['msg'],
      ref: refOf(item['ref'])
    })),
    waiting: numberOf(data['waiting'])
  };
}

export function parseRecording(data: unknown): RecordingState {
  if (!isObject(data)) return NO_RECORDING;
  return {
    running: data['running'] === true,
    steps: numberOf(data['steps']),
    seconds: numberOf(data['seconds']),
    lost: numberOf(data['lost'])
  };
}

export function parseReplayState(data: unknown): ReplayState | null {
  if (!isObject(data)) return null;
  const { delivery } = data;
  return {
    step: numberOf(data['step']),
    time: numberOf(data['time']),
    received: isObject(data['received']) ? data['received'] : {},
    last: isObject(data['last']) ? data['last'] : {},
    context: objectsOf(data['context']).map(item => ({
      scope: textOf(item['scope']),
      key: textOf(item['key']),
      value: item['value']
    })),
    delivery: isObject(delivery)
      ? { ...placeOf(delivery), msg: delivery['msg'], ref: refOf(delivery['ref']) }
      : null
  };
}

export function samePlace(one: DebugPlace, other: DebugPlace): boolean {
  return one.node === other.node && one.source === other.source && one.port === other.port;
}

function placeOf(item: Readonly<Record<string, unknown>>): DebugPlace {
  return {
    node: textOf(item['node']),
    source: textOf(item['source']),
    port: numberOf(item['port'])
  };
}

function refOf(data: unknown): number | null {
  return typeof data === 'number' ? data : null;
}
