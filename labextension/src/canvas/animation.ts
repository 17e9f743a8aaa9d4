/** Animates nodes to their new positions after they are arranged. */

import { useCallback, useRef, type Dispatch, type RefObject, type SetStateAction } from 'react';
import type { Point } from '../model/geometry.js';
import type { CanvasNode } from './elements.js';

const DURATION_MS = 280;

/** With more nodes than this, frames take too long and the animation is skipped. */
const MAX_NODES = 400;

export function prefersReducedMotion(): boolean {
  return matchMedia('(prefers-reduced-motion: reduce)').matches;
}

/** Returns a function to call before an edit, which animates nodes from their old positions. */
export function useMoveAnimation(
  drawn: RefObject<readonly CanvasNode[]>,
  setNodes: Dispatch<SetStateAction<CanvasNode[]>>
): () => void {
  const frame = useRef(0);
  return useCallback(() => {
    const nodes = drawn.current ?? [];
    if (prefersReducedMotion() || nodes.length > MAX_NODES) return;
    const from = new Map(nodes.map(node => [node.id, node.position]));
    const begin = performance.now();
    const step = (now: number): void => {
      const part = Math.min(1, Math.max(0, (now - begin) / DURATION_MS));
      const eased = 1 - (1 - part) ** 3;
      setNodes(old => old.map(node => between(node, from.get(node.id), eased)));
      if (part < 1) frame.current = requestAnimationFrame(step);
    };
    cancelAnimationFrame(frame.current);
    frame.current = requestAnimationFrame(step);
  }, [drawn, setNodes]);
}

function between(node: CanvasNode, from: Point | undefined, part: number): CanvasNode {
  const { entry } = node.data;
  const to = { x: Number(entry['x']), y: Number(entry['y']) };
  const start = from ?? to;
  const position = {
    x: start.x + (to.x - start.x) * part,
    y: start.y + (to.y - start.y) * part
  };
  const there = position.x === node.position.x && position.y === node.position.y;
  return there || node.dragging ? node : { ...node, position };
}
