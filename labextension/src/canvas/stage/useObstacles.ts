/** A hook that returns the nodes and chart previews near a wire, which it must not run behind. */

import { useNodesStore, useShallow, type Node } from '@xyflow/react';
import { useMemo } from 'react';
import { CURVATURE, detour, reachOf, type Ends, type Obstacle } from '../../model/detour.js';
import type { Direction } from '../../model/geometry.js';
import { overlaps } from '../../model/previewSpace.js';
import type { CanvasNode } from '../elements.js';
import { boxOfNode } from './previews.js';
import { usePreviews } from './usePreviews.js';

// A wire that avoided a dragged node could not have it dropped into it.
const isObstacle = (node: CanvasNode): boolean =>
  node.type !== 'frame' && node.type !== 'note' && !node.dragging;

/** The path of a wire around the other nodes, where its curve would cross one. */
export function pathAround(
  ends: Ends,
  ids: readonly string[],
  nodes: readonly CanvasNode[],
  direction: Direction
): string | undefined {
  const reach = reachOf(ends);
  const obstacles = nodes
    .filter(node => isObstacle(node) && overlaps(reach, boxOfNode(node)))
    .map(node => ({ box: boxOfNode(node), isEnd: ids.includes(node.id) }));
  return detour(ends, CURVATURE, obstacles, direction)?.path;
}

export function useObstacles(ends: Ends, source: string, target: string): readonly Obstacle[] {
  const pictures = usePreviews();
  const nearby = useMemo(() => {
    const reach = reachOf(ends);
    let [all, near]: [unknown, CanvasNode[]] = [null, []];
    // it also runs on every render, which leaves the nodes as they are
    return ({ nodes }: { nodes: Node[] }): CanvasNode[] => {
      if (nodes === all) return near;
      all = nodes;
      near = (nodes as CanvasNode[]).filter(
        node => isObstacle(node) && overlaps(reach, boxOfNode(node))
      );
      return near;
    };
  }, [ends]);
  const nodes = useNodesStore(useShallow(nearby));
  return useMemo(
    () => [
      ...nodes.map(node => ({ box: boxOfNode(node), isEnd: [source, target].includes(node.id) })),
      ...pictures.flatMap(({ side, picture }) => (side === 'none' ? [] : [{ box: picture }]))
    ],
    [nodes, pictures, source, target]
  );
}
