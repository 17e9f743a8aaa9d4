/**
 * Types and helpers for a node's retained inputs, outputs and errors (`data.node`,
 * `services/inspection/node_data.py`), and for its run IDs inside subflow instances.
 */

import { tabOf, type Entry } from './entry.js';
import { instancesOf, isSubflow } from './subflows.js';

export interface DataMessage {
  readonly ref: string;
  /** Its position among the messages of its port, from 1. */
  readonly number: number;
  readonly time: number;
  readonly kind: 'table' | 'image' | 'message';
  readonly preview: unknown;
  /** Describes the data omitted from the retained copy. Empty if it is complete. */
  readonly omitted: string;
  readonly is_shared: boolean;
  /** The payload is the content of an HTML file, such as a report. */
  readonly is_page?: boolean;
  /** `msg.warnings` of a table or chart. */
  readonly warnings?: readonly string[];
}

export interface DataPort {
  readonly port: number;
  readonly sender: string;
  readonly count: number;
  /** Oldest first. */
  readonly messages: readonly DataMessage[];
}

export interface DataError {
  readonly text: string;
  readonly time: number;
  readonly message: DataMessage | null;
}

export interface NodeData {
  readonly inputs: readonly DataPort[];
  readonly outputs: readonly DataPort[];
  readonly errors: readonly DataError[];
  readonly error_count: number;
  readonly has_display: boolean;
  /** False for viewers, because a search would reveal hidden cells. */
  readonly may_search?: boolean;
  readonly note: string;
  /** The node reads a database or a URL, whose changes go unnoticed. */
  readonly reads_outside?: boolean;
}

export interface TableColumn {
  readonly name: string;
  /** How it is stored, such as `int64`. */
  readonly type: string;
  /** Its type as forms and messages name it. */
  readonly type_name?: string;
  /** It is text that steps can sum, such as prices with a bad cell among them. */
  readonly has_amounts?: boolean;
  /** Its numbers are shown with thousands separators. */
  readonly has_separators?: boolean;
  readonly kind: string;
  readonly is_index: boolean;
}

/** A string, or the name of a missing value in an array: `['NaN']`. */
export type Cell = string | readonly [string];

/** The index and line of each row that is not on the line after the previous row's. */
export type Jumps = readonly (readonly [number, number])[];

/** The number by which messages name a row; see `vgd_kernel/toolkit/values/row_numbers.py`. */
export function rowNumber(index: number, jumps: Jumps = []): number {
  const [start, line] = jumps.findLast(([at]) => at <= index) ?? [0, 1];
  return line + index - start;
}

/** A number with thousands separators. */
export const grouped = (count: number): string => count.toLocaleString('en-US');

export const counted = (count: number, noun: string): string =>
  `${grouped(count)} ${noun}${count === 1 ? '' : 's'}`;

export const totalOf = (ports: readonly DataPort[]): number =>
  ports.reduce((sum, { count }) => sum + count, 0);

export const newestOf = (ports: readonly DataPort[]): number =>
  Math.max(0, ...ports.map(({ messages }) => messages.at(-1)?.time ?? 0));

/** Describes which messages of a port were not retained. Empty if all were. */
export function gapText({ count, messages }: DataPort): string {
  if (messages.length >= count) return '';
  const [first] = messages;
  const last = messages.at(-1);
  if (!first || !last)
    return `${counted(count, 'message')} passed through, but none were retained.`;
  const all = `${grouped(messages.length)} of ${grouped(count)} messages`;
  if (last.number < count) {
    return `Showing a sample of ${all}. The last message was not retained; the latest available is #${grouped(last.number)}.`;
  }
  const isRow = last.number - first.number + 1 === messages.length;
  return isRow ? `Showing the last ${all}.` : `Showing a sample of ${all}, including the last one.`;
}

/**
 * The paths to a node in a run: its enclosing subflow instances, outermost first, and the node. The
 * IDs of a path, joined by `-`, are the node's ID in the run.
 */
export function pathsTo(entries: readonly Entry[], node: Entry, depth = 0): Entry[][] {
  const around = entries.find(entry => entry.id === tabOf(node));
  if (!around || !isSubflow(around)) return [[node]];
  if (depth > 8) return []; // a subflow that contains itself
  return instancesOf(entries, around.id)
    .flatMap(instance => pathsTo(entries, instance, depth + 1))
    .map(path => [...path, node]);
}

export const runningId = (path: readonly Entry[]): string => path.map(({ id }) => id).join('-');

/** The warnings that a node added; those of upstream nodes travel along in the message. */
export function ownWarnings(message: DataMessage | undefined, { inputs }: NodeData): string[] {
  const received = inputs.flatMap(port => port.messages).flatMap(each => each.warnings ?? []);
  return message?.warnings?.filter(text => !received.includes(text)) ?? [];
}
