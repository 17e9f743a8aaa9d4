/** The frame around the nodes of a loop, and the progress bar of its items. */

import { useMemo, type JSX } from 'react';
import { useLive, useServices, useSnapshot } from '../../../../canvas/context.js';
import { sizing } from '../../../../canvas/elements.js';
import type { Graph } from '../../../../canvas/graph.js';
import type { Entry } from '../../../../model/entry.js';
import { boxOf } from '../../../../model/groups.js';
import { ITEM_STATES, loopNodes } from '../../model/loops.js';

/** The space around the nodes, with room for their badges above and their statuses below. */
const MARGIN = { side: 14, top: 22, bottom: 26 };

export function FramePane(props: {
  readonly start: Entry;
  readonly graph: Graph;
}): JSX.Element | null {
  const { start, graph } = props;
  const { store, palette, live } = useServices();
  const { byId } = useSnapshot(store);
  const items = useLive(live, view => view.node(start.id).status?.items, `node:${start.id}`);
  const ids = useMemo(
    () => new Set(loopNodes(start, byId, palette).map(({ id }) => id)),
    [start, byId, palette]
  );
  // the graph has the positions during a drag
  const boxes = graph.nodes
    .filter(({ id }) => ids.has(id))
    .map(node => boxOf({ ...node.data.entry, ...node.position }, sizing(palette)));
  if (boxes.length === 0) return null;
  const left = Math.min(...boxes.map(({ x }) => x)) - MARGIN.side;
  const top = Math.min(...boxes.map(({ y }) => y)) - MARGIN.top;
  const width = Math.max(...boxes.map(({ x, w }) => x + w)) + MARGIN.side - left;
  const height = Math.max(...boxes.map(({ y, h }) => y + h)) + MARGIN.bottom - top;
  return (
    <div
      className="vgd-loop-frame"
      data-testid={`loop-${start.id}`}
      style={{ left, top, width, height }}
    >
      {items ? (
        <div
          role="progressbar"
          aria-label="Finished items"
          aria-valuemax={items.total}
          aria-valuenow={(items.counts['done'] ?? 0) + (items.counts['failed'] ?? 0)}
        >
          {ITEM_STATES.map(state =>
            items.counts[state] ? (
              <i key={state} data-item={state} style={{ flexGrow: items.counts[state] }} />
            ) : null
          )}
        </div>
      ) : null}
    </div>
  );
}
