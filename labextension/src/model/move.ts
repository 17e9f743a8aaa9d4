/** Moves entries, updates their group membership and refits the groups around them. */

import { moveEntries } from './commands.js';
import type { Point } from './geometry.js';
import { tabOf, type Entry } from './entry.js';
import type { FlowWriter } from './flow.js';
import {
  addToGroup,
  ancestorsOf,
  boxOf,
  fitGroups,
  groupOf,
  isGroup,
  removeFromGroup,
  rootsOf,
  withMembers,
  type Box,
  type SizeOf
} from './groups.js';
import { isPort, movePort } from './ports.js';

/** Moves entries (groups by their corner) and refits the enclosing groups. */
export function place(
  writer: FlowWriter,
  places: ReadonlyMap<string, Point>,
  sizeOf: SizeOf
): void {
  for (const [id, point] of places) if (isPort(id)) movePort(writer, id, point);
  moveEntries(writer, places);
  const around = [...places.keys()].flatMap(id => {
    const entry = writer.get(id);
    const group = entry ? groupOf(entry) : '';
    return group && !places.has(group) ? [group] : [];
  });
  fitGroups(writer, around, sizeOf);
}

/** The places of entries, and of all in the groups among them, after a move by some pixels. */
export function shifted(
  entries: readonly Entry[],
  byId: ReadonlyMap<string, Entry>,
  by: Point
): Map<string, Point> {
  const ids = withMembers(
    entries.map(entry => entry.id),
    id => byId.get(id)
  );
  const known = new Map(entries.map(entry => [entry.id, entry]));
  return new Map(
    [...ids].flatMap(id => {
      const entry = byId.get(id) ?? known.get(id);
      return entry
        ? [[id, { x: Number(entry['x']) + by.x, y: Number(entry['y']) + by.y }] as const]
        : [];
    })
  );
}

/**
 * Returns the ID of the innermost group whose frame contains the centers of the dropped boxes, or
 * an empty string. `frames` are those from the start of the drag, so a node dropped slightly
 * outside its own group enlarges it, and one dropped clear of it leaves.
 */
export function groupUnder(
  boxes: readonly Box[],
  current: string,
  frames: ReadonlyMap<string, Box>,
  moved: ReadonlySet<string>,
  get: (id: string) => Entry | undefined
): string {
  const holding = [...frames].filter(([id, frame]) => {
    if (moved.has(id) || ancestorsOf(id, get).some(group => moved.has(group))) return false;
    return boxes.every(box => (id === current ? touches(frame, box) : holds(frame, box)));
  });
  const area = (frame: Box): number => frame.w * frame.h;
  const [innermost] = holding.sort(([, one], [, other]) => area(one) - area(other));
  return innermost?.[0] ?? '';
}

/** Moves dropped entries into the group under them, or out of their group. */
export function regroup(
  writer: FlowWriter,
  ids: ReadonlySet<string>,
  frames: ReadonlyMap<string, Box>,
  sizeOf: SizeOf
): void {
  const get = (id: string): Entry | undefined => writer.get(id);
  const moved = withMembers(ids, get);
  for (const root of rootsOf(moved, get)) {
    const entry = get(root);
    if (!entry) continue;
    const current = groupOf(entry);
    const target = groupUnder([boxOf(entry, sizeOf)], current, frames, moved, get);
    if (target === current) continue;
    if (target) addToGroup(writer, target, new Set([root]), sizeOf);
    else removeFromGroup(writer, new Set([root]), sizeOf, { entirely: true });
  }
}

/** The frames of all groups of a tab. */
export function framesOf(entries: readonly Entry[], tab: string, sizeOf: SizeOf): Map<string, Box> {
  return new Map(
    entries
      .filter(entry => isGroup(entry) && tabOf(entry) === tab)
      .map(entry => [entry.id, boxOf(entry, sizeOf)])
  );
}

function holds(frame: Box, box: Box): boolean {
  const [x, y] = [box.x + box.w / 2, box.y + box.h / 2];
  return x >= frame.x && x <= frame.x + frame.w && y >= frame.y && y <= frame.y + frame.h;
}

function touches(frame: Box, box: Box): boolean {
  return (
    box.x < frame.x + frame.w &&
    box.x + box.w > frame.x &&
    box.y < frame.y + frame.h &&
    box.y + box.h > frame.y
  );
}
