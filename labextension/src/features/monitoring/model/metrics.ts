/** Types and helpers for flow metrics and time series. Times are seconds since the epoch. */

import type * as Rest from '../../../generated/rest.js';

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

export type Metric = keyof typeof SERIES;

/** The worst flows come first. */
export type Overview = Pick<Rest.Responses['getOperations'], 'total' | 'flows' | 'problems'>;
export type FlowRow = Overview['flows'][number];
export type Health = FlowRow['health'];

export type Recording = Rest.Responses['listSeries'];
export type Series = Recording['series'][number];

export const NO_RECORDING: Recording = { start: 0, end: 0, step: 0, series: [], names: [] };

/** The label to display, which matches the sidebar's state. `health` determines the color. */
export function healthLabel({ label, health }: FlowRow): string {
  return label ?? health;
}

/** Trims the empty start of a short range, so that a new flow fills the chart. */
export function sinceFirst(recording: Recording): Recording {
  const { start, end, series } = recording;
  if (end - start > 900) return recording;
  const first = Math.min(end - 30, ...series.map(it => it.times[0] ?? end));
  return { ...recording, start: Math.max(start, first - (end - first) / 20) };
}
