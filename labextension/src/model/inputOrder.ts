/**
 * Keeps the order of a node's inputs through edits. They count from the top down, unless its `order`
 * lists them; see `vgd_kernel/model/document/wiring.py`.
 */

import { sameJson, wiresOf, type Entry, type Json } from './entry.js';
import type { FlowWriter } from './flow.js';
import { withoutPrefix } from './palette.js';

/** Whether the order of a node's inputs affects its result. */
export function ordersInputs({ type }: Entry): boolean {
  return ['append tables', 'report'].includes(withoutPrefix(type));
}

function topDown(writer: FlowWriter, id: string): string[] {
  return writer
    .entries()
    .filter(entry => wiresOf(entry).flat().includes(id))
    .sort((a, b) => Number(a['y']) - Number(b['y']) || Number(a['x']) - Number(b['x']))
    .map(entry => entry.id);
}

/** Lists the inputs of a node that has no `order`. Rewire it, and then call `replaceInput`. */
export function listInputs(writer: FlowWriter, id: string): void {
  const entry = writer.get(id);
  if (entry && ordersInputs(entry) && !entry['order'])
    writer.update(id, { order: topDown(writer, id) });
}

/** Updates the fields that name a node's inputs: their `order`, and the second table of a join. */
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
    writer.update(id, { order: sameJson(order, topDown(writer, id)) ? undefined : order });
  }
  if (entry?.['right'] === old && inputs.length === 1) writer.update(id, { right: inputs[0] });
}

/** Makes a move, and drops the `order` of each node whose inputs it rearranges. */
export function reorderingInputs(writer: FlowWriter, move: () => void): void {
  const listing = writer.entries().filter(entry => entry['order'] && ordersInputs(entry));
  const before = listing.map(({ id }) => [id, topDown(writer, id)] as const);
  move();
  for (const [id, inputs] of before) {
    if (!sameJson(inputs, topDown(writer, id))) writer.update(id, { order: undefined });
  }
}
