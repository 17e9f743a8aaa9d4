/** How wide the status below a node may be before it runs into a neighbour, or what is below that. */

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

/** Every status asks at each step of a pan, when no node has moved. */
const rooms = new WeakMap<object, Map<string, number>>();

export function useFootRoom(id: string): number {
  return useStore(({ nodes }) => {
    const known = rooms.get(nodes) ?? new Map<string, number>();
    const room = known.get(id) ?? footRoom(nodes as CanvasNode[], id);
    rooms.set(nodes, known.set(id, room));
    return room;
  });
}
