/** Inserts a node into a wire and moves downstream nodes to make room. */

import { spliceWire } from './commands.js';
import type { Point } from './geometry.js';
import { tabOf, type WireEnds } from './entry.js';
import type { FlowWriter } from './flow.js';
import { boxOf, type Box, type SizeOf } from './groups.js';
import { place } from './move.js';
import { connected } from './selection.js';
import { wiresOn } from './wires.js';

/** The minimum length of a wire between two nodes. */
const GAP = 30;
const GRID = 10;

/** Puts a node into a wire, and makes room for it. */
export function insertIntoWire(
  writer: FlowWriter,
  id: string,
  wire: WireEnds,
  sizeOf: SizeOf
): void {
  spliceWire(writer, wire, id);
  makeRoom(writer, id, wire, sizeOf);
}

/**
 * Moves the node clear of its source and shifts downstream nodes to the right. Nodes in another row
 * or to its left stay. Nothing moves if the wire runs backward.
 */
function makeRoom(writer: FlowWriter, id: string, wire: WireEnds, sizeOf: SizeOf): void {
  const [source, node, target] = [writer.get(wire.source), writer.get(id), writer.get(wire.target)];
  if (!source || !node || !target) return;
  const [before, own, after] = [boxOf(source, sizeOf), boxOf(node, sizeOf), boxOf(target, sizeOf)];
  if (after.x < before.x + before.w) return;
  const places = new Map<string, Point>();
  const move = (moved: string, by: number): void => {
    const entry = writer.get(moved);
    if (entry) places.set(moved, { x: Number(entry['x']) + by, y: Number(entry['y']) });
  };
  const aside = inOneRow(before, own) ? shiftNeeded(before, own) : 0;
  if (aside > 0) move(id, aside);
  const further = inOneRow(own, after) ? shiftNeeded({ ...own, x: own.x + aside }, after) : 0;
  if (further > 0) {
    const following = connected([wire.target], wiresOn(writer.entries(), tabOf(node)), 'down');
    for (const other of following) {
      const entry = writer.get(other);
      if (entry && other !== id && boxOf(entry, sizeOf).x >= after.x) move(other, further);
    }
  }
  place(writer, places, sizeOf);
}

const inOneRow = (one: Box, other: Box): boolean =>
  one.y < other.y + other.h && other.y < one.y + one.h;

/** By how much the right one has to move, in steps of the grid. */
function shiftNeeded(left: Box, right: Box): number {
  return Math.max(0, Math.ceil((left.x + left.w + GAP - right.x) / GRID) * GRID);
}
