/** Reads and writes pinned output (`vgd_kernel/model/document/pins.py`) and a tab's test cases. */

import { isObject, isTab, textOf, type Entry, type Json, type JsonObject } from './entry.js';
import type { FlowWriter } from './flow.js';

export interface Pin {
  /** How many messages the node sends each time that it fires. */
  readonly messages: number;
  /** It is in format 1 and holds only the first rows of a table. */
  readonly isTruncated: boolean;
}

/** Summarizes a node's pin without decoding it. Null if it has none. */
export function pinOf(entry: Entry): Pin | null {
  const pin = ownOf(entry)['pin'];
  if (isObject(pin) && 'format' in pin) {
    return { messages: Number(pin['messages'] ?? 0), isTruncated: false };
  }
  if (!Array.isArray(pin)) return null;
  const messages = pin.filter(port => Array.isArray(port)).flat().length;
  return messages > 0 ? { messages, isTruncated: hasTruncatedTable(pin) } : null;
}

function hasTruncatedTable(value: unknown): boolean {
  if (Array.isArray(value)) return value.some(hasTruncatedTable);
  if (!isObject(value)) return false;
  const { type, data, rows } = value;
  if (type === 'DataFrame' && Array.isArray(data)) return data.length < Number(rows);
  return Object.values(value).some(hasTruncatedTable);
}

export function pinText({ messages, isTruncated }: Pin): string {
  if (isTruncated)
    return 'The pinned table is missing rows and will not be sent. Pin the output again.';
  const count = messages === 1 ? '1 saved message' : `${messages} saved messages`;
  return `Pinned: sends ${count} instead of running. Jobs and deployments ignore pins.`;
}

/** The stored size of the pins of all nodes but one; they share one limit. */
export function pinnedBytes(entries: Iterable<Entry>, otherThan: string): number {
  return [...entries]
    .filter(entry => entry.id !== otherThan && pinOf(entry))
    .reduce((sum, entry) => sum + JSON.stringify(ownOf(entry)['pin']).length, 0);
}

/** Stores a pin as the kernel encoded it; null removes it. */
export function setPin(writer: FlowWriter, id: string, pin: JsonObject | null): void {
  const entry = writer.get(id);
  if (entry) setOwn(writer, entry, 'pin', pin);
}

export interface FlowTest {
  readonly tab: string;
  readonly index: number;
  readonly name: string;
  readonly raw: JsonObject;
}

/** The test cases of all tabs, in order. */
export function testsOf(entries: readonly Entry[]): FlowTest[] {
  return entries
    .filter(isTab)
    .flatMap(tab =>
      rawTests(tab).flatMap((raw, index) =>
        isObject(raw) ? [{ tab: tab.id, index, name: textOf(raw['name']), raw: raw }] : []
      )
    );
}

/** Keys of a test case in the order in which it reads; the others follow by the alphabet. */
const FIRST_KEYS = ['name', 'node', 'given', 'expect', 'msg', 'messages'];

/** Formats a test case for editing. The shared document does not preserve key order. */
export function testText(raw: JsonObject): string {
  const rank = (key: string): number => FIRST_KEYS.indexOf(key) + 1 || FIRST_KEYS.length + 1;
  const ordered = (_: string, value: Json): Json =>
    isObject(value)
      ? Object.fromEntries(
          Object.entries(value).sort(([a], [b]) => rank(a) - rank(b) || (a < b ? -1 : 1))
        )
      : value;
  return JSON.stringify(raw, ordered, 2);
}

/** Writes a test case: in the place of another one, or at the end of the first tab. */
export function putTest(writer: FlowWriter, raw: JsonObject, old?: FlowTest): void {
  const tab = writer.entries().find(entry => (old ? entry.id === old.tab : isTab(entry)));
  if (!tab) return;
  const tests = [...rawTests(tab)];
  if (old) tests[old.index] = raw;
  else tests.push(raw);
  setOwn(writer, tab, 'tests', tests);
}

export function removeTest(writer: FlowWriter, test: FlowTest): void {
  const tab = writer.get(test.tab);
  if (!tab) return;
  const rest = rawTests(tab).filter((_, index) => index !== test.index);
  setOwn(writer, tab, 'tests', rest.length > 0 ? rest : null);
}

function rawTests(tab: Entry): readonly Json[] {
  const tests = ownOf(tab)['tests'];
  return Array.isArray(tests) ? (tests as readonly Json[]) : [];
}

function ownOf(entry: Entry): JsonObject {
  return isObject(entry['vgd']) ? entry['vgd'] : {};
}

function setOwn(writer: FlowWriter, entry: Entry, key: string, value: Json): void {
  const own = Object.entries(ownOf(entry)).filter(([name]) => name !== key);
  if (value !== null) own.push([key, value]);
  writer.update(entry.id, { vgd: own.length > 0 ? Object.fromEntries(own) : undefined });
}

/** The result of a test case. */
export interface TestResult {
  readonly passed: boolean;
  readonly failures: readonly string[];
  readonly arrived: Readonly<Record<string, unknown>>;
}

/** The state of a test run, with the results by name. */
export interface TestRun {
  readonly playing: boolean;
  readonly verdicts: ReadonlyMap<string, TestResult>;
}
