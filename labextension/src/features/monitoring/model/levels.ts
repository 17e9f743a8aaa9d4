/** How flows do: the server's overview and its time series. Times are seconds since 1970. */

import {
  fieldsOf,
  numberOf,
  numberOrNull,
  objectsOf,
  textOf,
  textsOf
} from '../../../model/entry.js';

export const HEALTHS = ['failing', 'degraded', 'healthy', 'stopped'] as const;
export type Health = (typeof HEALTHS)[number];

/** Short name to the name of its series. */
export const SERIES = {
  inputs: 'vgd_flow_inputs_per_second',
  errors: 'vgd_flow_errors_per_second',
  p50_s: 'vgd_flow_latency_p50_seconds',
  p99_s: 'vgd_flow_latency_p99_seconds',
  queued: 'vgd_flow_queued',
  memory_bytes: 'vgd_flow_memory_bytes'
} as const;
export const NODE_ERRORS = 'vgd_node_errors_per_second';

export type Level = keyof typeof SERIES;

/** Null is what is not known. */
export type Levels = Readonly<Record<Level | 'revision', number | null>>;

export interface FlowRow extends Levels {
  readonly name: string;
  readonly health: Health;
  /** What people read; it agrees with the state in the side bar. `health` gives the color. */
  readonly label: string;
  readonly reason: string;
}

export interface Overview {
  readonly total: Levels;
  /** The worst first. */
  readonly flows: readonly FlowRow[];
  readonly problems: readonly string[];
}

export interface Series {
  readonly name: string;
  readonly labels: Readonly<Record<string, unknown>>;
  readonly times: readonly number[];
  readonly values: readonly number[];
}

export interface Recording {
  readonly start: number;
  readonly end: number;
  readonly step: number;
  readonly series: readonly Series[];
}

export function parseOverview(data: unknown): Overview {
  const { total, flows, problems } = fieldsOf(data);
  return {
    total: parseLevels(fieldsOf(total)),
    flows: objectsOf(flows).map(flow => ({
      ...parseLevels(flow),
      name: textOf(flow['name']),
      health: HEALTHS.find(health => health === flow['health']) ?? 'stopped',
      label: textOf(flow['label'] ?? flow['health']),
      reason: textOf(flow['reason'])
    })),
    problems: textsOf(problems)
  };
}

function parseLevels(item: Readonly<Record<string, unknown>>): Levels {
  return {
    inputs: numberOrNull(item['inputs']),
    errors: numberOrNull(item['errors']),
    p50_s: numberOrNull(item['p50_s']),
    p99_s: numberOrNull(item['p99_s']),
    queued: numberOrNull(item['queued']),
    memory_bytes: numberOrNull(item['memory_bytes']),
    revision: numberOrNull(item['revision'])
  };
}

export function parseRecording(data: unknown): Recording {
  const { start, end, step, series } = fieldsOf(data);
  const numbers = (list: unknown): number[] => (Array.isArray(list) ? list.map(numberOf) : []);
  return {
    start: numberOf(start),
    end: numberOf(end),
    step: numberOf(step),
    series: objectsOf(series).map(item => ({
      name: textOf(item['name']),
      labels: fieldsOf(item['labels']),
      times: numbers(item['times']),
      values: numbers(item['values'])
    }))
  };
}

/** A short recording without the empty time before its first value, so that a new flow fills it. */
export function sinceFirst(recording: Recording): Recording {
  const { start, end, series } = recording;
  if (end - start > 900) return recording;
  const first = Math.min(end - 30, ...series.map(it => it.times[0] ?? end));
  return { ...recording, start: Math.max(start, first - (end - first) / 20) };
}
