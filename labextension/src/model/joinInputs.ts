/**
 * The two inputs of a join. They are only drawn: a flow stores ordinary wires, and a field of the
 * join names the node that sends the second table. Every other wire brings a first table.
 */

import { checkWire, type WireCheck } from './checkWire.js';
import { addWire, removeWire } from './commands.js';
import { isObject, tabOf, textOf, wiresOf, type Entry, type Json, type WireEnds } from './entry.js';
import type { FlowWriter } from './flow.js';
import { withSenders } from './furtherTables.js';
import { addingInput } from './inputOrder.js';
import type { NodeType, Palette } from './palette.js';
import { isPort } from './ports.js';
import { wiresOn } from './wires.js';

/** From the top down. */
export const JOIN_INPUTS = ['first', 'second'] as const;

export type JoinInput = (typeof JOIN_INPUTS)[number];

/** The join that a new node leads to, and the input. */
export interface JoinTarget {
  readonly before: string;
  readonly input: JoinInput;
}

type Lookup = (id: string) => Entry | undefined;

const senderFields = new WeakMap<NodeType, string>();

/** The field that names the sender of the second table; an empty string if the type has none. */
export function senderField(type: NodeType | undefined): string {
  if (!type) return '';
  const cached = senderFields.get(type);
  if (cached !== undefined) return cached;
  const { properties } = type.schema;
  const isSender = (field: unknown): boolean =>
    isObject(field) && isObject(field['x-vgd']) && field['x-vgd']['widget'] === 'sender';
  const fields = Object.entries(isObject(properties) ? properties : {});
  const name = fields.find(([, field]) => isSender(field))?.[0] ?? '';
  senderFields.set(type, name);
  return name;
}

function isWiredTo(source: Entry | undefined, target: string): boolean {
  return source !== undefined && wiresOf(source).flat().includes(target);
}

/** Whether a node has a port for each table. If a topic tells the tables apart, it has one. */
export function hasTwoInputs(entry: Entry, type: NodeType | undefined, get: Lookup): boolean {
  const field = senderField(type);
  if (!field) return false;
  const second = textOf(entry[field]);
  return second === '' || isWiredTo(get(second), entry.id);
}

/** The input at which a wire ends; undefined if its target has only one. */
export function inputOfWire(ends: WireEnds, palette: Palette, get: Lookup): JoinInput | undefined {
  const target = get(ends.target);
  const type = palette.get(target?.type ?? '');
  if (!target || !hasTwoInputs(target, type, get)) return undefined;
  return target[senderField(type)] === ends.source ? 'second' : 'first';
}

/** Like `checkWire`, but an existing wire may move to the other input of its join. */
export function checkWireTo(
  ends: WireEnds,
  input: JoinInput | undefined,
  byId: ReadonlyMap<string, Entry>,
  palette: Palette
): WireCheck {
  if (input === 'second' && isPort(ends.source)) {
    const reason = 'The second table must come from a node. Connect the subflow input to one.';
    return { allowed: false, reason };
  }
  const source = byId.get(ends.source);
  const exists = source !== undefined && wiresOf(source)[ends.port]?.includes(ends.target);
  if (input && exists && input !== inputOfWire(ends, palette, id => byId.get(id))) {
    return { allowed: true, warning: '' };
  }
  return checkWire(ends, byId, palette);
}

/** The wires into a join, and the nodes that send its tables. */
function tablesOf(entries: readonly Entry[], join: Entry, field: string) {
  const wires = wiresOn(entries, tabOf(join)).filter(({ target }) => target === join.id);
  const senders = [...new Set(wires.map(({ source }) => source))];
  const second = senders.find(id => id === join[field]);
  return { wires, firsts: senders.filter(id => id !== second), second };
}

/**
 * Adds a wire, and decides which table it brings if it ends at a join. Without an `input`, it takes
 * the free one. A table that it displaces moves to the other input if that is free.
 */
export function connect(
  writer: FlowWriter,
  palette: Palette,
  ends: WireEnds,
  input?: JoinInput
): void {
  addingInput(writer, ends, () => {
    addWire(writer, ends);
  });
  const join = writer.get(ends.target);
  const type = palette.get(join?.type ?? '');
  const field = senderField(type);
  if (!join || !field) return;
  if (!input && !hasTwoInputs(join, type, id => writer.get(id))) return;
  const { wires, firsts, second } = tablesOf(writer.entries(), join, field);
  const others = firsts.filter(id => id !== ends.source);
  if (second === ends.source) {
    if (input === 'first') swapInputs(writer, palette, join.id);
    return;
  }
  const isSecondFree = second === undefined && others.length > 0 && !isPort(ends.source);
  if (input === 'second' || (!input && isSecondFree)) {
    if (second !== undefined && others.length === 0) {
      swapInputs(writer, palette, join.id);
      return;
    }
    // the field names one node, so the new second table replaces the old one
    for (const wire of wires) if (wire.source === second) removeWire(writer, wire);
    writer.update(join.id, { [field]: ends.source });
    return;
  }
  const [displaced] = others;
  if (second === undefined && displaced && others.length === 1 && !isPort(displaced)) {
    writer.update(join.id, { [field]: displaced, ...swappedKeys(join) });
  }
}

/** Whether a node has two inputs, with tables that can change places. */
export function canSwapInputs(
  entries: readonly Entry[],
  join: Entry,
  type: NodeType | undefined
): boolean {
  if (!hasTwoInputs(join, type, id => entries.find(entry => entry.id === id))) return false;
  const { wires, firsts } = tablesOf(entries, join, senderField(type));
  return wires.length > 0 && firsts.length <= 1 && !firsts.some(isPort);
}

/** Makes the first table the second one and vice versa. Each keeps its key columns. */
export function swapInputs(writer: FlowWriter, palette: Palette, id: string): void {
  const join = writer.get(id);
  if (!join) return;
  const type = palette.get(join.type);
  const field = senderField(type);
  if (!canSwapInputs(writer.entries(), join, type)) {
    writer.update(id, { [field]: '' }); // no single node can take the place of the second table
    return;
  }
  const [first = ''] = tablesOf(writer.entries(), join, field).firsts;
  writer.update(id, { [field]: first, ...swappedKeys(join) });
}

/** The keys of a join after a swap. A key without `other` has one name in both tables. */
function swappedKeys({ keys }: Entry): { keys?: Json } {
  if (!Array.isArray(keys)) return {};
  const swapped = (keys as readonly Json[]).map(key =>
    isObject(key) && textOf(key['column']) && textOf(key['other'])
      ? { ...key, column: textOf(key['other']), other: textOf(key['column']) }
      : key
  );
  return { keys: swapped };
}

/**
 * Frees the second input of each join whose wire an edit has removed. Otherwise, the ID left in its
 * field would count as a topic. Likewise, a pipe stops waiting for such a table. `before` is the
 * flow before the edit.
 */
export function freeUnwiredInputs(
  writer: FlowWriter,
  palette: Palette,
  before: ReadonlyMap<string, Entry>
): void {
  const wasUnwired = (id: string, step: Entry): boolean => {
    const sender = writer.get(id);
    if (!isWiredTo(before.get(id), step.id) || isWiredTo(sender, step.id)) return false;
    // if one of the two has moved into a subflow, the table still arrives through its port
    return !sender || tabOf(sender) === tabOf(step);
  };
  for (const old of before.values()) {
    const field = senderField(palette.get(old.type));
    const step = field || old['tables'] || old['namedTables'] ? writer.get(old.id) : undefined;
    if (!step) continue;
    const second = field && step[field] === old[field] ? textOf(step[field]) : '';
    if (second && wasUnwired(second, step)) writer.update(step.id, { [field]: '' });
    const tables = withSenders(step, id => (wasUnwired(id, step) ? undefined : id));
    if (tables) writer.update(step.id, tables);
  }
}
