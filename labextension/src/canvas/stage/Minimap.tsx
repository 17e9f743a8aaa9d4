/** The minimap: a tab's nodes and the visible area. A click or drag pans the view. */

import { useReactFlow, useReactFlowStoreApi } from '@xyflow/react';
import {
  useDeferredValue,
  useMemo,
  useRef,
  useSyncExternalStore,
  type JSX,
  type PointerEvent
} from 'react';
import type { CanvasNode, Wire } from '../elements.js';
import type { Graph } from '../graph.js';
import { boxPaths, colored } from '../overview.js';
import { areaOf, boxOf, joined, type Area } from './virtualize.js';
import type { ViewportTracker } from './viewportTracker.js';

const SIZE = { width: 150, height: 100 };

/** Around the nodes, as a part of the map. */
const MARGIN = 0.05;

interface MinimapProps {
  readonly graph: Graph;
  readonly sight: ViewportTracker;
}

export function Minimap({ graph, sight }: MinimapProps): JSX.Element {
  const flow = useReactFlow<CanvasNode, Wire>();
  const nodes = useDeferredValue(graph.nodes);
  const paths = useMemo(() => boxPaths(nodes), [nodes]);
  const { left, top, scale } = useMemo(() => mapOf(nodes), [nodes]);
  const map = useRef<SVGSVGElement>(null);

  const go = ({ clientX, clientY, buttons }: PointerEvent): void => {
    const box = map.current?.getBoundingClientRect();
    if (!box || buttons !== 1) return;
    const [x, y] = [left + (clientX - box.left) / scale, top + (clientY - box.top) / scale];
    void flow.setCenter(x, y, { zoom: sight.view.zoom });
  };
  return (
    <div
      className="vgd-map"
      data-testid="map"
      onPointerDown={event => {
        event.currentTarget.setPointerCapture(event.pointerId);
        go(event);
      }}
      onPointerMove={go}
      onWheel={event => {
        void flow.zoomTo(sight.view.zoom * 2 ** (-event.deltaY / 500));
      }}
    >
      <svg
        ref={map}
        role="img"
        aria-label="Minimap"
        {...SIZE}
        viewBox={[left, top, SIZE.width / scale, SIZE.height / scale].join(' ')}
      >
        {paths.map(({ square, color, path }) => (
          <path key={square + color} d={path} style={colored(color)} />
        ))}
      </svg>
      <VisibleArea sight={sight} left={left} top={top} scale={scale} />
    </div>
  );
}

interface Place {
  readonly left: number;
  readonly top: number;
  /** Pixels of the map for a unit of the flow. */
  readonly scale: number;
}

function VisibleArea({
  sight,
  left,
  top,
  scale
}: Place & { readonly sight: ViewportTracker }): JSX.Element {
  const stage = useReactFlowStoreApi().viewportStore;
  const view = useSyncExternalStore(sight.subscribe, () => sight.view);
  const { width, height } = stage.getState();
  const seen = areaOf(view, width, height);
  const place = {
    left: (seen.left - left) * scale,
    top: (seen.top - top) * scale,
    width: (seen.right - seen.left) * scale,
    height: (seen.bottom - seen.top) * scale
  };
  return <div className="vgd-map-seen" style={place} />;
}

/** The offset and scale that center all nodes in the minimap. */
function mapOf(nodes: readonly CanvasNode[]): Place {
  const all = nodes
    .map(boxOf)
    .reduce<Area | null>((sum, box) => (sum ? joined(sum, box) : box), null);
  if (!all) return { left: 0, top: 0, scale: 0.1 };
  const [width, height] = [all.right - all.left, all.bottom - all.top];
  const scale = (1 - 2 * MARGIN) * Math.min(SIZE.width / width, SIZE.height / height);
  return {
    left: (all.left + all.right - SIZE.width / scale) / 2,
    top: (all.top + all.bottom - SIZE.height / scale) / 2,
    scale
  };
}
