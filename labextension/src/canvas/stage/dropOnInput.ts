/** Finds the input of a join under a dragged node or file, which a drop connects to it. */

import type { Point } from '../../model/geometry.js';
import type { JoinTarget } from '../../model/joinInputs.js';
import type { CanvasNode } from '../elements.js';
import { boxOfNode } from './previews.js';

/** How far from the left edge of a join a drop counts, to either side. */
const REACH = 34;

/** The distance between a join's left edge and the center of a node that is added before it. */
const OFFSET: Point = { x: 160, y: 50 };

export interface InputTarget extends JoinTarget {
  /** A place for a new node that leads to the input. */
  readonly at: Point;
}

/** The input at a point of the flow. */
export function inputAt(point: Point, nodes: readonly CanvasNode[]): InputTarget | undefined {
  for (const node of nodes) {
    if (node.data.inputs < 2) continue;
    const { x, y, h } = boxOfNode(node);
    const below = point.y - (y + h / 2);
    if (Math.abs(point.x - x) > REACH || Math.abs(below) > h / 2) continue;
    const at = { x: x - OFFSET.x, y: y + h / 2 + (below < 0 ? -OFFSET.y : OFFSET.y) };
    return { before: node.id, input: below < 0 ? 'first' : 'second', at };
  }
  return undefined;
}

/** Highlights the target input without re-rendering its node. */
export function markInput(stage: HTMLElement | null, target: InputTarget | undefined): void {
  const id = target ? `input-${target.input}-${target.before}` : '';
  for (const port of stage?.querySelectorAll('.react-flow__handle[data-taking]') ?? []) {
    port.removeAttribute('data-taking');
  }
  if (id)
    stage?.querySelector(`[data-testid="${CSS.escape(id)}"]`)?.setAttribute('data-taking', '');
}
