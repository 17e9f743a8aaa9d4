/** A hook that holds one tab's React Flow nodes and wires, and the selection. */

import {
  NodeChangeset,
  type EdgeChangeset,
  type NodeChange,
  type PositionChange
} from '@xyflow/react';
import { useCallback, useEffect, useMemo, useRef, useState } from 'react';
import type { Direction, Point } from '../model/geometry.js';
import { sameJson, type Entry, type WireEnds } from '../model/entry.js';
import type { FlowSnapshot, FlowStore } from '../model/flow.js';
import { hasTwoInputs } from '../model/joinInputs.js';
import { place } from '../model/move.js';
import type { Palette } from '../model/palette.js';
import { isPort } from '../model/ports.js';
import {
  nodeOf,
  shownEntries,
  sizing,
  wiresBetween,
  type CanvasNode,
  type Wire
} from './elements.js';
import { useMoveAnimation } from './animation.js';
import { Guides } from './guides/guides.js';
import { releaseNode } from './focus.js';
import { withMembers } from '../model/groups.js';

export interface Graph {
  readonly nodes: CanvasNode[];
  readonly wires: Wire[];
  readonly selected: ReadonlySet<string>;
  readonly selectedWires: readonly WireEnds[];
  readonly onNodesChange: (changes: NodeChangeset<CanvasNode>) => void;
  readonly onWiresChange: (changes: EdgeChangeset<Wire>) => void;
  /** Selects exactly these nodes, including those not rendered yet. */
  readonly select: (ids: Iterable<string>) => void;
  /** Call before an edit to animate the nodes to their new positions. */
  readonly glide: () => void;
  /** The alignment guides. */
  readonly guides: Guides;
}

export function portOf(handle: string | null | undefined): number {
  return Number(handle?.replace('out-', '') ?? 0) || 0;
}

export function useGraph(
  store: FlowStore,
  snapshot: FlowSnapshot,
  palette: Palette,
  tab: string
): Graph {
  const { entries, direction = 'right' } = snapshot;
  const [nodes, setNodes] = useState<CanvasNode[]>([]);
  const [marked, setMarked] = useState<ReadonlySet<string>>(new Set());
  const pendingSelection = useRef<ReadonlySet<string>>(new Set());
  const [guides] = useState(() => new Guides());

  useEffect(() => {
    const shown = shownEntries(entries, tab);
    setNodes(old => reconcile(old, shown, palette, pendingSelection.current, direction));
  }, [entries, palette, tab, direction]);

  const wires = useMemo(
    () => withMarks(wiresBetween(shownEntries(entries, tab), palette), marked),
    [entries, palette, tab, marked]
  );
  const selected = useSteady(
    useMemo(() => new Set(nodes.flatMap(node => (node.selected ? [node.id] : []))), [nodes])
  );

  const drawn = useRef(nodes);
  drawn.current = nodes;
  const onNodesChange = useCallback(
    (direct: NodeChangeset<CanvasNode>) => {
      const moved = withMemberMoves(direct.toArray(), drawn.current);
      const changes = guides.pull(moved, drawn.current, palette);
      const places = new Map<string, Point>();
      for (const change of changes) {
        if (change.type === 'position' && change.position && !change.dragging) {
          places.set(change.id, change.position);
        }
      }
      // first, so that the move is on its way to the kernel before React renders it
      if (places.size > 0) {
        store.change(writer => {
          place(writer, places, sizing(palette));
        }, 'move');
      }
      setNodes(old => new NodeChangeset(changes).applyTo(old));
    },
    [store, palette, guides]
  );

  const onWiresChange = useCallback((changes: EdgeChangeset<Wire>) => {
    setMarked(old => {
      const next = new Set(old);
      for (const change of changes.getByType('select')) {
        if (change.selected) next.add(change.id);
        else next.delete(change.id);
      }
      return next;
    });
  }, []);

  const select = useCallback((ids: Iterable<string>) => {
    const chosen = new Set(ids);
    releaseNode(id => !chosen.has(id)); // Enter would select the node that has the focus
    pendingSelection.current = chosen;
    setMarked(new Set());
    setNodes(old => old.map(node => withSelected(node, chosen.has(node.id))));
  }, []);

  const selectedWires = useMemo(
    () => wires.flatMap(wire => (wire.selected && wire.data ? [wire.data.ends] : [])),
    [wires]
  );
  const glide = useMoveAnimation(drawn, setNodes);
  return {
    nodes,
    wires,
    selected,
    selectedWires,
    onNodesChange,
    onWiresChange,
    select,
    glide,
    guides
  };
}

/** Returns the previous set while its members are unchanged, so that dependents stay memoized. */
function useSteady(set: ReadonlySet<string>): ReadonlySet<string> {
  const last = useRef(set);
  if (set.size !== last.current.size || [...set].some(id => !last.current.has(id))) {
    last.current = set;
  }
  return last.current;
}

/** A group can be dragged once it is selected; before, a drag on it moves the view. */
function withSelected(node: CanvasNode, selected: boolean): CanvasNode {
  if ((node.selected ?? false) === selected) return node;
  return node.type === 'frame' ? { ...node, selected, draggable: selected } : { ...node, selected };
}

/** Nodes of unchanged entries keep their identity, so React Flow draws only what changed. */
function reconcile(
  old: CanvasNode[],
  entries: readonly Entry[],
  palette: Palette,
  pendingSelection: ReadonlySet<string>,
  direction: Direction
): CanvasNode[] {
  const inPlace =
    old.length === entries.length && entries.every(({ id }, index) => old[index]?.id === id);
  const known = inPlace ? null : new Map(old.map(node => [node.id, node]));
  const byId = new Map(entries.map(entry => [entry.id, entry]));
  let same = inPlace;
  const nodes = entries.map((entry, index) => {
    const was = known ? known.get(entry.id) : old[index];
    const type = palette.get(entry.type);
    if (
      was?.data.direction === direction &&
      was.data.type === type &&
      isSame(was.data.entry, entry)
    ) {
      // the inputs of a join also depend on the wires of its senders
      if (hasTwoInputs(entry, type, id => byId.get(id)) === (was.data.inputs === 2)) return was;
    }
    same = false;
    const node = nodeOf(entry, palette, id => byId.get(id), direction);
    const position = was?.dragging ? was.position : node.position;
    const fresh = { ...was, ...node, position, selected: false };
    return withSelected(fresh, was?.selected ?? pendingSelection.has(entry.id));
  });
  return same ? old : nodes;
}

/** Subflow ports are synthesized entries, so they are compared by value. */
function isSame(one: Entry, other: Entry): boolean {
  return one === other || (isPort(other.id) && sameJson(one, other));
}

function withMarks(wires: Wire[], marked: ReadonlySet<string>): Wire[] {
  if (marked.size === 0) return wires;
  return wires.map(wire => (marked.has(wire.id) ? { ...wire, selected: true } : wire));
}

// Dragging a group moves its members.

/** The changes of React Flow, with a move for each node in a group that moves. */
function withMemberMoves(
  changes: NodeChange<CanvasNode>[],
  nodes: readonly CanvasNode[]
): NodeChange<CanvasNode>[] {
  const moves = changes.filter(change => change.type === 'position');
  if (moves.length === 0 || !nodes.some(node => node.type === 'frame')) return changes;
  const byId = new Map(nodes.map(node => [node.id, node]));
  const moving = new Set(moves.map(move => move.id));
  const more: PositionChange[] = [];
  for (const move of moves) {
    const group = byId.get(move.id);
    if (group?.type !== 'frame' || !move.position) continue;
    const [x, y] = [move.position.x - group.position.x, move.position.y - group.position.y];
    for (const id of withMembers([move.id], id => byId.get(id)?.data.entry)) {
      const member = byId.get(id);
      if (!member || moving.has(id)) continue;
      moving.add(id);
      const position = { x: member.position.x + x, y: member.position.y + y };
      more.push({ ...move, id, position, positionAbsolute: position });
    }
  }
  return [...changes, ...more];
}
