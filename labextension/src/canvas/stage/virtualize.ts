/**
 * Virtualizes a large tab by passing React Flow only the nodes and wires near the viewport.
 *
 * Mounting one node takes longer than moving a hundred. Nodes are therefore mounted slightly ahead
 * of the view, a few per frame, and are unmounted only after the view stops.
 */

import { useReactFlowStoreApi, type Viewport } from '@xyflow/react';
import { useEffect, useMemo, useState } from 'react';
import type { CanvasNode } from '../elements.js';
import type { Graph } from '../graph.js';
import { useStable } from '../stable.js';
import type { ViewportTracker } from './viewportTracker.js';

/** Fewer nodes than this are all drawn, wherever the view is. */
export const MANY_NODES = 200;

/**
 * The overscan as a fraction of the view. It is minimal during a move, because a frame that mounts
 * nothing costs a tenth as much.
 */
const AHEAD = { moving: 0.05, resting: 0.1 };

/** At rest, mounted nodes are retained within this fraction of the view. */
const BEHIND = 0.5;

/** The number of offscreen nodes and wires mounted per frame. */
const PER_FRAME = 16;

export type Part = Pick<Graph, 'nodes' | 'wires'>;

export interface Area {
  readonly left: number;
  readonly top: number;
  readonly right: number;
  readonly bottom: number;
}

type Shown = ReadonlySet<string>;
const NOTHING: Shown = new Set();

interface Look extends FarView {
  readonly moving: boolean;
}

/** The part of a graph to draw. */
export function useNearby(
  graph: Graph,
  sight: ViewportTracker,
  { moving, far, covered }: Look
): Part {
  const stage = useReactFlowStoreApi().viewportStore;
  const { nodes, wires } = graph;
  // the wires of a flow that is opened are there before its nodes
  const many = Math.max(nodes.length, wires.length) > MANY_NODES;
  const step = (old: Shown): Shown => {
    const { width, height } = stage.getState();
    return nextShown(old, { nodes, wires }, areaOf(sight.view, width, height), moving);
  };
  const [shown, setShown] = useState<Shown>(NOTHING);
  const [plain, setPlain] = useState(far);
  if (plain !== far) {
    // after a change of detail level, mount only the nodes that are needed
    setPlain(far);
    setShown(step(NOTHING));
  }
  const follow = useStable(() => {
    setShown(step);
  });
  // each update triggers the next until nothing changes; an edit changes the wires
  useEffect(() => {
    if (!many || covered) return;
    let frame = requestAnimationFrame(follow);
    const stop = sight.subscribe(() => {
      cancelAnimationFrame(frame);
      frame = requestAnimationFrame(follow);
    });
    return () => {
      stop();
      cancelAnimationFrame(frame);
    };
  }, [many, covered, moving, sight, follow, shown, wires]);

  // a drag changes only nodes, so the wire array must keep its identity
  const near = useMemo(
    () => (many ? wires.filter(({ id }) => shown.has(id)) : wires),
    [many, wires, shown]
  );
  const ends = useMemo(
    () => new Set(near.flatMap(({ source, target }) => [source, target])),
    [near]
  );
  const drawn = useMemo(
    () => (many ? nodesOf(nodes, shown, ends) : nodes),
    [many, nodes, shown, ends]
  );
  return { nodes: drawn, wires: near };
}

export function areaOf({ x, y, zoom }: Viewport, width: number, height: number): Area {
  return {
    left: -x / zoom,
    top: -y / zoom,
    right: (width - x) / zoom,
    bottom: (height - y) / zoom
  };
}

export function around({ left, top, right, bottom }: Area, share: number): Area {
  const [x, y] = [(right - left) * share, (bottom - top) * share];
  return { left: left - x, top: top - y, right: right + x, bottom: bottom + y };
}

/** The next set of rendered IDs, or the same set if it is complete. */
export function nextShown(old: Shown, { nodes, wires }: Part, view: Area, moving: boolean): Shown {
  const ahead = around(view, moving ? AHEAD.moving : AHEAD.resting);
  const behind = around(view, BEHIND);
  const next = new Set<string>();
  let more = 0;
  const consider = (id: string, box: Area): void => {
    if (old.has(id)) {
      if (moving || overlaps(box, behind)) next.add(id);
    } else if (overlaps(box, view) || (more < PER_FRAME && overlaps(box, ahead))) {
      more += 1;
      next.add(id);
    }
  };
  const boxes = new Map<string, Area>();
  for (const node of nodes) {
    const box = boxOf(node);
    boxes.set(node.id, box);
    consider(node.id, box);
  }
  for (const wire of wires) {
    const [source, target] = [boxes.get(wire.source), boxes.get(wire.target)];
    if (source && target) consider(wire.id, joined(source, target));
  }
  return more === 0 && next.size === old.size ? old : next;
}

export function boxOf({ type, position: { x, y }, width = 0, height = 0 }: CanvasNode): Area {
  if (type === 'frame') return { left: x, top: y, right: x + width, bottom: y + height };
  const [w, h] = [width / 2, height / 2];
  return { left: x - w, top: y - h, right: x + w, bottom: y + h };
}

export function joined(one: Area, other: Area): Area {
  return {
    left: Math.min(one.left, other.left),
    top: Math.min(one.top, other.top),
    right: Math.max(one.right, other.right),
    bottom: Math.max(one.bottom, other.bottom)
  };
}

export function overlaps(one: Area, other: Area): boolean {
  return (
    one.left < other.right &&
    other.left < one.right &&
    one.top < other.bottom &&
    other.top < one.bottom
  );
}

/** Hidden nodes that React Flow still needs, as wire ends or as part of the selection. */
const hidden = new WeakMap<CanvasNode, CanvasNode>();

function hiddenOf(node: CanvasNode): CanvasNode {
  const known = hidden.get(node) ?? { ...node, hidden: true };
  hidden.set(node, known);
  return known;
}

function nodesOf(nodes: readonly CanvasNode[], shown: Shown, ends: Shown): CanvasNode[] {
  return nodes.flatMap(node => {
    if (shown.has(node.id) || node.dragging) return [node];
    return node.selected || ends.has(node.id) ? [hiddenOf(node)] : [];
  });
}

export interface FarView {
  /** Nodes are plain boxes. */
  readonly far: boolean;
  /** The view moves: boxes and wires are a few paths, and the nodes themselves are hidden. */
  readonly covered: boolean;
}
