/** Draws node labels on the placeholder boxes that are shown during a zoom. */

import { useReactFlowStoreApi } from '@xyflow/react';
import { useMemo, useSyncExternalStore, type JSX } from 'react';
import { nodeLabel } from '../../model/labels.js';
import type { CanvasNode } from '../elements.js';
import { MAX_WIDTH } from '../size.js';
import { areaOf, around, boxOf, overlaps } from './virtualize.js';
import type { ViewportTracker } from './viewportTracker.js';

/** A label of 13 px is 6 px high here. */
export const READABLE_ZOOM = 0.45;

/** The margin of labels around the view, which covers zooming out until they are unreadable. */
const AHEAD = 0.35;

/** Letters of 13 px in the widest node. */
const LETTERS = 26;

interface BoxLabelsProps {
  readonly nodes: readonly CanvasNode[];
  readonly sight: ViewportTracker;
}

export function BoxLabels({ nodes, sight }: BoxLabelsProps): JSX.Element {
  const stage = useReactFlowStoreApi().viewportStore;
  const readable = useSyncExternalStore(sight.subscribe, () => sight.view.zoom >= READABLE_ZOOM);
  const labelled = useMemo(() => {
    if (!readable) return [];
    const { width, height } = stage.getState();
    const seen = around(areaOf(sight.view, width, height), AHEAD);
    return nodes.filter(node => node.type === 'flow' && overlaps(boxOf(node), seen));
  }, [readable, nodes, stage, sight]);
  return (
    <g>
      {labelled.map(node => (
        <BoxLabel key={node.id} node={node} />
      ))}
    </g>
  );
}

function BoxLabel({ node }: { readonly node: CanvasNode }): JSX.Element | null {
  const { data, position, width = 0 } = node;
  const { entry, type } = data;
  if (entry['l'] === false) return null;
  const label = nodeLabel(entry, type);
  return (
    <text x={position.x - width / 2 + (type?.alignRight ? 10 : 44)} y={position.y}>
      {width < MAX_WIDTH ? label : label.slice(0, LETTERS)}
    </text>
  );
}
