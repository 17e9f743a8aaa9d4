/** Computes the width available to a node's status and metrics before they overlap a neighbor. */

import { useNodesStore } from '@xyflow/react';
import { BESIDE_WIRE } from '../../model/previewSpace.js';
import type { CanvasNode } from '../elements.js';

/** Widest and narrowest status, the height of two lines of it, and the gap to the neighbor. */
const [MAX_WIDTH, MIN_WIDTH, FOOT, GAP] = [260, 80, 33, 10];

export function footerWidth(nodes: readonly CanvasNode[], id: string): number {
  const own = nodes.find(node => node.id === id);
  if (!own) return MAX_WIDTH;
  if (own.data.direction === 'down') return widthBesideWire(nodes, own);
  const left = own.position.x - (own.width ?? 0) / 2;
  const bottom = own.position.y + (own.height ?? 0) / 2;
  let room = MAX_WIDTH;
  for (const { type, position, width = 0, height = 0 } of nodes) {
    const distance = position.x - width / 2 - left;
    const isLevel = Math.abs(position.y - bottom) < height / 2 + FOOT;
    if (type !== 'frame' && isLevel && distance >= MIN_WIDTH) room = Math.min(room, distance - GAP);
  }
  return Math.round(room);
}

/** In a downward flow, a footer is one line between its node's wire and that of the next column. */
function widthBesideWire(nodes: readonly CanvasNode[], { position: own }: CanvasNode): number {
  let room = MAX_WIDTH;
  for (const { type, position } of nodes) {
    const distance = position.x - own.x - BESIDE_WIRE;
    const isLevel = Math.abs(position.y - own.y) < FOOT;
    if (type !== 'frame' && isLevel && distance >= MIN_WIDTH) room = Math.min(room, distance - GAP);
  }
  return Math.round(room);
}

/** The distance of the first line from its node, and the height of a line. */
const [TOP, LINE] = [5, 14];

/** How far badges reach above a node, and along its top from the right. */
const BADGES = { above: 9, width: 70 };

/** Like `footerWidth` for one line, which also ends before the nodes below it and their badges. */
export function lineWidth(nodes: readonly CanvasNode[], id: string, line: number): number {
  const own = nodes.find(node => node.id === id);
  if (!own || own.data.direction === 'down') return footerWidth(nodes, id);
  const left = own.position.x - (own.width ?? 0) / 2;
  const top = own.position.y + (own.height ?? 0) / 2 + TOP + line * LINE;
  let room = footerWidth(nodes, id);
  for (const { type, position, width = 0, height = 0 } of nodes) {
    const [right, upper] = [position.x + width / 2, position.y - height / 2];
    if (type === 'frame' || right <= left || upper + height <= top) continue;
    if (upper < top + LINE) room = Math.min(room, right - width - left - GAP);
    else if (upper - BADGES.above < top + LINE) room = Math.min(room, right - BADGES.width - left);
  }
  return Math.round(room);
}

/** A status also ends before the badges of a node below it, but never disappears. */
export function statusWidth(nodes: readonly CanvasNode[], id: string): number {
  return Math.max(MIN_WIDTH - GAP, lineWidth(nodes, id, 0));
}

/** Caches the widths, which every status requests on each pan step. */
const cache = new WeakMap<object, Map<string, number>>();

/** The width available to the status, or to a metrics line. */
export function useFooterWidth(id: string, line?: number): number {
  return useNodesStore(({ nodes }) => {
    const known = cache.get(nodes) ?? new Map<string, number>();
    const [all, key] = [nodes as CanvasNode[], `${line} ${id}`];
    const room =
      known.get(key) ?? (line === undefined ? statusWidth(all, id) : lineWidth(all, id, line));
    cache.set(nodes, known.set(key, room));
    return room;
  });
}
