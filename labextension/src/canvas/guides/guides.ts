/** While nodes are dragged: lines through what they stand in line with, and a small pull to it. */

import type { NodeChange } from '@xyflow/react';
import { guidesFor, type Guide } from '../../model/align.js';
import { boxOf, type Box, type SizeOf } from '../../model/groups.js';
import type { Palette } from '../../model/palette.js';
import { sizing, type CanvasNode, type NodeData } from '../drawn.js';

/** Nearer than this a dragged node is pulled into line; less than half a step of the grid. */
const REACH = 4;

const NONE: readonly Guide[] = [];

/** What the guide lines are drawn from; apart from the graph, so that only they are drawn again. */
export class Guides {
  /** Switched off, everything stays where the mouse brings it. */
  enabled = true;
  private shown: readonly Guide[] = NONE;
  private dragging = false;
  private readonly listeners = new Set<() => void>();

  subscribe = (listener: () => void): (() => void) => {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  };

  now = (): readonly Guide[] => this.shown;

  /** The changes of a drag with the nodes in line; other changes as they are. */
  pull(
    changes: NodeChange<CanvasNode>[],
    nodes: readonly CanvasNode[],
    palette: Palette
  ): NodeChange<CanvasNode>[] {
    const drag = changes.some(change => change.type === 'position' && change.dragging === true);
    if (!this.enabled || (!drag && !this.dragging)) return changes;
    const { moved, others } = boxes(changes, nodes, palette);
    const { by, guides } = moved ? guidesFor(moved, others, REACH) : { by: null, guides: NONE };
    this.dragging = drag;
    this.show(drag ? guides : NONE);
    if (!by || (by.x === 0 && by.y === 0)) return changes;
    return changes.map(change => {
      if (change.type !== 'position' || !change.position) return change;
      const { x, y } = change.position;
      return { ...change, position: { x: x + by.x, y: y + by.y } };
    });
  }

  private show(guides: readonly Guide[]): void {
    if (guides.length === 0 && this.shown.length === 0) return;
    this.shown = guides;
    for (const listener of [...this.listeners]) listener();
  }
}

/** Boxes of what stays, made once: each step of a drag asks for all of them. */
const known = new WeakMap<NodeData, Box>();

function resting(data: NodeData, size: SizeOf): Box {
  const box = known.get(data) ?? boxOf(data.entry, size);
  known.set(data, box);
  return box;
}

/** The box around all that moves, and the boxes of what stays; a group stands for what is in it. */
function boxes(
  changes: NodeChange<CanvasNode>[],
  nodes: readonly CanvasNode[],
  palette: Palette
): { moved: Box | null; others: Box[] } {
  const places = new Map(
    changes.flatMap(change =>
      change.type === 'position' && change.position ? [[change.id, change.position] as const] : []
    )
  );
  const moved: Box[] = [];
  const others: Box[] = [];
  const size = sizing(palette);
  for (const node of nodes) {
    const place = places.get(node.id);
    if (place) moved.push(boxOf({ ...node.data.entry, ...place }, size));
    else if (node.type !== 'frame') others.push(resting(node.data, size));
  }
  if (moved.length === 0) return { moved: null, others };
  const x = Math.min(...moved.map(box => box.x));
  const y = Math.min(...moved.map(box => box.y));
  const w = Math.max(...moved.map(box => box.x + box.w)) - x;
  const h = Math.max(...moved.map(box => box.y + box.h)) - y;
  return { moved: { x, y, w, h }, others };
}
