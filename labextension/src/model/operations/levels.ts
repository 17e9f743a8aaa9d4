/** How flows do: the server's overview and its time series. Times are seconds since 1970. */

import { isObject, numberOf, objectsOf, textOf } from '../entry.js';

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

export function fieldsOf(data: unknown): Readonly<Record<string, unknown>> {
  return isObject(data) ? data : {};
}

export function numberOrNull(value: unknown): number | null {
  return typeof value === 'number' ? value : null;
}

export function textsOf(value: unknown): string[] {
  return Array.isArray(value) ? value.map(textOf) : [];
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

export const UNKNOWN = '–';

/** "0.25", "12", "4,800", "1.2M". */
export function countText(value: number | null): string {
  if (value === null) return UNKNOWN;
  const notation = value >= 100_000 ? 'compact' : 'standard';
  const digits = value < 10 ? 2 : value < 100_000 ? 0 : 1;
  return value.toLocaleString('en', { notation, maximumFractionDigits: digits });
}

export function latencyText(seconds: number | null): string {
  if (seconds === null) return UNKNOWN;
  const [factor, unit] = seconds >= 1 ? [1, 's'] : seconds >= 0.001 ? [1e3, 'ms'] : [1e6, 'µs'];
  return `${Number((seconds * factor).toPrecision(2))} ${unit}`;
}

export function bytesText(bytes: number | null): string {
  if (bytes === null) return UNKNOWN;
  return bytes >= 1e9 ? `${(bytes / 1e9).toFixed(1)} GB` : `${Math.round(bytes / 1e6)} MB`;
}

/** Never rounded up: 99.996 % is not 100 %; nor is a little nothing. */
export function shareText(share: number | null, digits = 0): string {
  if (share === null) return UNKNOWN;
  const percent = Math.floor(share * 10 ** (digits + 2) + 1e-9) / 10 ** digits;
  return percent === 0 && share > 0 ? `< ${1 / 10 ** digits} %` : `${percent} %`;
}
