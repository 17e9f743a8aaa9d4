/** Maps node and edge kinds to their React Flow components. */

import { FlowNode } from '../FlowNode.js';
import { GroupNode } from '../group/GroupNode.js';
import { JunctionNode } from '../JunctionNode.js';
import { NoteNode } from '../note/NoteNode.js';
import { PortNode } from '../subflow/PortNode.js';
import { WireEdge } from '../WireEdge.js';

export const NODE_TYPES = {
  flow: FlowNode,
  frame: GroupNode,
  junction: JunctionNode,
  note: NoteNode,
  port: PortNode
};

export const EDGE_TYPES = { wire: WireEdge };
