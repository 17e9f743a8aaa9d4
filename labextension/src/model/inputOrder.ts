/**
 * Keeps the order of a node's inputs through edits. They count from the top down, or from the left in
 * a downward flow, unless its `order` lists them; see `vgd_kernel/model/document/wiring.py`.
 */

import { sameJson, wiresOf, type Entry, type Json, type WireEnds } from './entry.js';
import type { FlowWriter } from './flow.js';
import { withSenders } from './furtherTables.js';
import type { Direction } from './geometry.js';
import { withoutPrefix } from './palette.js';

/** Whether the order of a node's inputs affects its result. */
export function ordersInputs({ type }: Entry): boolean {
  return ['append tables', 'report'].includes(withoutPrefix(type));
}

/** Whether they count in the order of their wiring, so that no move may change it. */
function listsInputs({ type }: Entry): boolean {
  return withoutPrefix(type) === 'append tables';
}

function topDown(writer: FlowWriter, id: string): string[] {
  return sendersTopDown(writer.entries(), id, writer.direction);
}

function sendersTopDown(entries: readonly Entry[], id: string, direction?: Direction): string[] {
  const [across, along] = direction === 'down' ? ['x', 'y'] : ['y', 'x'];
  return entries
    .filter(entry => wiresOf(entry).flat().includes(id))
    .sort((a, b) => Number(a[across]) - Number(b[across]) || Number(a[along]) - Number(b[along]))
    .map(entry => entry.id);
}

/** The senders of a node in the order in which it reads them, as `in_input_order` sorts them. */
export function inputsOf(entries: readonly Entry[], id: string, direction?: Direction): string[] {
  const byId = new Map(entries.map(entry => [entry.id, entry]));
  const senders = sendersTopDown(entries, id, direction);
  const listed = listedInputs(byId.get(id)).filter(each => typeof each === 'string');
  const places = new Map(
    senders.filter(each => listed.includes(each)).map(each => [each, listed.indexOf(each)])
  );
  // A listed node that is no sender stands for the senders that follow it.
  for (const [index, start] of listed.entries()) {
    const reached = new Set([start]);
    for (const each of reached) {
      const entry = byId.get(each);
      if (senders.includes(each)) places.set(each, places.get(each) ?? index);
      else if (entry) for (const target of wiresOf(entry).flat()) reached.add(target);
    }
  }
  const placeOf = (sender: string): number => places.get(sender) ?? listed.length;
  return senders.sort((one, other) => placeOf(one) - placeOf(other));
}

function listedInputs(entry: Entry | undefined): readonly Json[] {
  const order = entry && ordersInputs(entry) ? entry['order'] : undefined;
  return Array.isArray(order) ? (order as Json[]) : [];
}

/**
 * The senders of each node with several, in the order in which a layout draws them. Any node type
 * may read them by position. Those lists come first, and never contradict each other.
 */
export function inputOrders(entries: readonly Entry[], direction?: Direction): string[][] {
  const counts = new Map<string, number>();
  for (const entry of entries) {
    for (const id of new Set(wiresOf(entry).flat())) counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  const byPosition: string[][] = [];
  const byField: string[][] = [];
  for (const entry of entries.filter(({ id }) => (counts.get(id) ?? 0) > 1)) {
    const inputs = inputsOf(entries, entry.id, direction);
    const isJoin = withoutPrefix(entry.type) === 'join tables';
    const right = inputs.find(id => isJoin && id === entry['right']);
    if (right) byField.push([...inputs.filter(id => id !== right), right]);
    else if (listedInputs(entry).length > 0) byField.push(inputs);
    else byPosition.push(inputs);
  }
  return [...byPosition, ...byField];
}

/** Makes a move, and lists the inputs of each chosen node that would read them otherwise. */
export function keepingInputs(writer: FlowWriter, move: () => void, isChosen = ordersInputs): void {
  const { direction } = writer;
  const entries = writer.entries();
  const before = entries.filter(isChosen).map(entry => {
    return { id: entry.id, order: entry['order'], inputs: inputsOf(entries, entry.id, direction) };
  });
  move();
  for (const { id, order, inputs } of before) {
    writer.update(id, { order });
    const after = inputsOf(writer.entries(), id, direction);
    if (!sameJson(inputs, after)) writer.update(id, { order: inputs });
  }
}

/** Lists the inputs of a node that has no `order`. Rewire it, and then call `replaceInput`. */
export function listInputs(writer: FlowWriter, id: string): void {
  const entry = writer.get(id);
  if (entry && ordersInputs(entry) && !entry['order'])
    writer.update(id, { order: topDown(writer, id) });
}

/** Draws a wire. A node that lists its inputs reads the new one last. */
export function addingInput(writer: FlowWriter, ends: WireEnds, draw: () => void): void {
  const entry = writer.get(ends.target);
  const earlier =
    entry && listsInputs(entry) ? inputsOf(writer.entries(), entry.id, writer.direction) : [];
  draw();
  if (earlier.length > 0 && !earlier.includes(ends.source) && writer.get(ends.source))
    writer.update(ends.target, { order: [...earlier, ends.source] });
}

/** Updates the fields that name a node's inputs: their `order`, and the tables of a join or pipe. */
export function replaceInput(
  writer: FlowWriter,
  id: string,
  old: string,
  inputs: readonly string[]
): void {
  const entry = writer.get(id);
  const listed = entry?.['order'];
  if (Array.isArray(listed) && listed.includes(old)) {
    const ids = (listed as Json[]).flatMap<Json>(each => (each === old ? inputs : [each]));
    const order = [...new Set(ids)];
    const isImplied = entry && !listsInputs(entry) && sameJson(order, topDown(writer, id));
    writer.update(id, { order: isImplied ? undefined : order });
  }
  if (entry?.['right'] === old && inputs.length === 1) writer.update(id, { right: inputs[0] });
  if (!entry || inputs.length !== 1) return;
  const tables = withSenders(entry, sender => (sender === old ? inputs[0] : sender));
  if (tables) writer.update(id, tables);
}

/** Makes a move, which rearranges the sections of a report, but never appended tables. */
export function reorderingInputs(writer: FlowWriter, move: () => void): void {
  const listing = writer
    .entries()
    .filter(entry => entry['order'] && ordersInputs(entry) && !listsInputs(entry));
  const before = listing.map(({ id }) => [id, topDown(writer, id)] as const);
  keepingInputs(writer, move, listsInputs);
  for (const [id, inputs] of before) {
    if (!sameJson(inputs, topDown(writer, id))) writer.update(id, { order: undefined });
  }
}
