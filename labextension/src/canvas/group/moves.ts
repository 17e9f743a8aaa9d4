/** A group that is dragged takes along what stands in it. */

import type { NodeChange, NodePositionChange } from '@xyflow/react';
import { withMembers } from '../../model/groups.js';
import type { CanvasNode } from '../drawn.js';

/** The changes of React Flow, with a move for each node in a group that moves. */
export function withMemberMoves(
  changes: NodeChange<CanvasNode>[],
  nodes: readonly CanvasNode[]
): NodeChange<CanvasNode>[] {
  const moves = changes.filter(change => change.type === 'position');
  if (moves.length === 0 || !nodes.some(node => node.type === 'frame')) return changes;
  const byId = new Map(nodes.map(node => [node.id, node]));
  const moving = new Set(moves.map(move => move.id));
  const more: NodePositionChange[] = [];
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
