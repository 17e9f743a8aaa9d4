/** Computes alignment guides while nodes are dragged, and snaps the nodes to them. */

import type { NodeChange } from '@xyflow/react';
import { Emitter } from '../../model/emitter.js';
import { guidesFor, type Guide } from '../../model/align.js';
import { boxOf, type Box, type SizeOf } from '../../model/groups.js';
import type { Palette } from '../../model/palette.js';
import { sizing, type CanvasNode, type NodeData } from '../elements.js';

/** The snap distance, which is less than half a grid step. */
const REACH = 4;

const NONE: readonly Guide[] = [];

/** The guides' store. It is separate from the graph, so that only the lines re-render. */
export class Guides {
  /** If false, nodes do not snap. */
  enabled = true;
  private shown: readonly Guide[] = NONE;
  private dragging = false;
  private readonly emitter = new Emitter();

  subscribe = this.emitter.subscribe;

  now = (): readonly Guide[] => this.shown;

  /** Snaps the position changes of a drag, and returns other changes as they are. */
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
    this.emitter.emit();
  }
}

/** Caches the boxes of stationary nodes, which every drag step needs. */
const known = new WeakMap<NodeData, Box>();

function resting(data: NodeData, size: SizeOf): Box {
  const box = known.get(data) ?? boxOf(data.entry, size);
  known.set(data, box);
  return box;
}

/** The bounding box of the dragged nodes, and the boxes of the other nodes except groups. */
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
