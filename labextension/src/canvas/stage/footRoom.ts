/** Computes the width available to a node's status and metrics before they overlap a neighbor. */

import { useStore } from '@xyflow/react';
import type { CanvasNode } from '../drawn.js';

/** Widest and narrowest status, the height of two lines of it, and the gap to the neighbour. */
const [MOST, LEAST, FOOT, GAP] = [260, 80, 33, 10];

export function footRoom(nodes: readonly CanvasNode[], id: string): number {
  const own = nodes.find(node => node.id === id);
  if (!own) return MOST;
  const left = own.position.x - (own.width ?? 0) / 2;
  const bottom = own.position.y + (own.height ?? 0) / 2;
  let room = MOST;
  for (const { type, position, width = 0, height = 0 } of nodes) {
    const distance = position.x - width / 2 - left;
    const isLevel = Math.abs(position.y - bottom) < height / 2 + FOOT;
    if (type !== 'frame' && isLevel && distance >= LEAST) room = Math.min(room, distance - GAP);
  }
  return Math.round(room);
}

/** The distance of the first line from its node, and the height of a line. */
const [TOP, LINE] = [5, 14];

/** How far badges reach above a node, and along its top from the right. */
const BADGES = { above: 9, width: 70 };

/** Like `footRoom` for one line, which also ends before the nodes below it and their badges. */
export function lineRoom(nodes: readonly CanvasNode[], id: string, line: number): number {
  const own = nodes.find(node => node.id === id);
  if (!own) return MOST;
  const left = own.position.x - (own.width ?? 0) / 2;
  const top = own.position.y + (own.height ?? 0) / 2 + TOP + line * LINE;
  let room = footRoom(nodes, id);
  for (const { type, position, width = 0, height = 0 } of nodes) {
    const [right, upper] = [position.x + width / 2, position.y - height / 2];
    if (type === 'frame' || right <= left || upper + height <= top) continue;
    if (upper < top + LINE) room = Math.min(room, right - width - left - GAP);
    else if (upper - BADGES.above < top + LINE) room = Math.min(room, right - BADGES.width - left);
  }
  return Math.round(room);
}

/** Caches the widths, which every status requests on each pan step. */
const rooms = new WeakMap<object, Map<string, number>>();

/** The room of the status, or of an optional line. */
export function useFootRoom(id: string, line?: number): number {
  return useStore(({ nodes }) => {
    const known = rooms.get(nodes) ?? new Map<string, number>();
    const [all, key] = [nodes as CanvasNode[], `${line} ${id}`];
    const room =
      known.get(key) ?? (line === undefined ? footRoom(all, id) : lineRoom(all, id, line));
    rooms.set(nodes, known.set(key, room));
    return room;
  });
}
