/** Nodes that are arranged glide to their new places, for the eye to follow. */

import { useCallback, useRef, type Dispatch, type RefObject, type SetStateAction } from 'react';
import type { Point } from '../model/geometry.js';
import type { CanvasNode } from './drawn.js';

const DURATION_MS = 280;

/** Beyond so many nodes a frame would take too long: they jump. */
const MOST = 400;

export function wantsStillness(): boolean {
  return matchMedia('(prefers-reduced-motion: reduce)').matches;
}

/** What to call before the document changes: the nodes then glide from where they are now. */
export function useGliding(
  drawn: RefObject<readonly CanvasNode[]>,
  setNodes: Dispatch<SetStateAction<CanvasNode[]>>
): () => void {
  const frame = useRef(0);
  return useCallback(() => {
    const nodes = drawn.current ?? [];
    if (wantsStillness() || nodes.length > MOST) return;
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
