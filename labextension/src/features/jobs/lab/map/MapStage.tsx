/** Draws the map with the canvas's layout, nodes and wires. */

import {
  BaseEdge,
  ControlButton,
  Controls,
  Handle,
  Position,
  ReactFlow,
  getBezierPath,
  useReactFlow,
  type Edge,
  type EdgeProps,
  type Node,
  type NodeProps
} from '@xyflow/react';
import { memo, useEffect, useMemo, useRef, type CSSProperties, type JSX } from 'react';
import { Icon } from '../../../../canvas/icons.js';
import { Background } from '../../../../canvas/stage/Background.js';
import type { Layout, WireRoute } from '../../../../model/layout.js';
import { routePath } from '../../../../model/routePath.js';
import { wireId } from '../../../../model/wires.js';
import {
  NODE_SIZE,
  layoutOf,
  needsAttention,
  stateOf,
  summaryOf,
  type Graph,
  type Item,
  type Link
} from '../../model/map.js';

type MapNode = Node<{ item: Item; isChosen: boolean }>;
type MapEdge = Edge<{ route: WireRoute | undefined }>;

const ORIGIN: [number, number] = [0.5, 0.5];
const NODE_TYPES = { item: memo(Box) };
const EDGE_TYPES = { link: memo(Wire) };
const ICONS = { file: 'file', table: 'database', object: 'package', api: 'globe', other: 'plug' };

/** With these, wires are drawn without measuring each node first. */
const HANDLES: NonNullable<Node['handles']> = [
  { type: 'target', position: Position.Left, x: 0, y: NODE_SIZE.height / 2 },
  { type: 'source', position: Position.Right, x: NODE_SIZE.width, y: NODE_SIZE.height / 2 }
];

/** A map that fits only at a smaller scale shows a part instead. */
const LEAST_FIT = 0.4;
const LEGIBLE_ZOOM = 0.7;

/** Up to this many nodes are all in the page, where the Tab key reaches them. */
const MAX_RENDERED = 150;

interface StageProps {
  readonly graph: Graph;
  /** A new value fits the view to the graph. */
  readonly filter: string;
  readonly chosen: string;
  readonly choose: (id: string) => void;
  readonly open: (item: Item) => void;
}

export function MapStage({ graph, filter, chosen, choose, open }: StageProps): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  // each poll brings a new graph, but rarely a new shape
  const shape = useMemo(() => JSON.stringify([[...graph.items.keys()], graph.links]), [graph]);
  const [layout, links] = useMemo(() => {
    const [ids, wires] = JSON.parse(shape) as [string[], Link[]];
    return [layoutOf(ids, wires), wires] as const;
  }, [shape]);
  const nodes = useMemo(
    () => [...graph.items.values()].map(item => nodeOf(item, layout, chosen)),
    [graph, layout, chosen]
  );
  const edges = useMemo(
    () => links.map(link => edgeOf(link, layout, chosen)),
    [links, layout, chosen]
  );
  const urgent = [...graph.items.values()].find(needsAttention)?.id ?? '';
  const fit = useViewport(box, layout, filter, chosen, urgent);
  return (
    <div ref={box} className="vgd-editor vgd-jobmap-stage" data-testid="map-stage">
      <ReactFlow
        forceColorMode="light" // our style sheet sets the colors, by JupyterLab's theme
        elevateEdgesOnSelect={false}
        nodes={nodes}
        edges={edges}
        nodeTypes={NODE_TYPES}
        edgeTypes={EDGE_TYPES}
        nodeOrigin={ORIGIN}
        nodesDraggable={false}
        nodesConnectable={false}
        nodesFocusable={false}
        edgesFocusable={false}
        elementsSelectable={false}
        zoomOnDoubleClick={false}
        deleteKeyCode={null}
        minZoom={0.15}
        onlyRenderVisibleElements={nodes.length > MAX_RENDERED}
        panOnScroll
        onNodeClick={(_, node) => {
          choose(node.id);
        }}
        onNodeDoubleClick={(_, node) => {
          open(node.data.item);
        }}
        onPaneClick={() => {
          choose('');
        }}
      >
        <Background />
        <Controls showInteractive={false} showFitView={false}>
          <ControlButton title="Fit view" aria-label="Fit view" onClick={fit}>
            <Icon name="fit" size={14} />
          </ControlButton>
        </Controls>
      </ReactFlow>
    </div>
  );
}

/**
 * Fits the view when the filter changes or items are added, and keeps the chosen item in it. Of a
 * map that is too large, it shows the added item, the `urgent` one or the beginning.
 */
function useViewport(
  box: { readonly current: HTMLElement | null },
  { places }: Layout,
  filter: string,
  chosen: string,
  urgent: string
): () => void {
  const flow = useReactFlow();
  const reveal = (id: string): void => {
    const place = places.get(id);
    const view = box.current?.getBoundingClientRect();
    if (!place || !view) return;
    const { x, y } = flow.flowToScreenPosition(place);
    const isSeen = view.left < x && x < view.right && view.top < y && y < view.bottom;
    if (!isSeen) void flow.setCenter(place.x, place.y, { zoom: flow.getZoom() });
  };
  const fit = (): void => {
    const { clientWidth = 0, clientHeight = 0 } = box.current ?? {};
    const points = [...places.values()];
    const width = Math.max(0, ...points.map(({ x }) => x)) + NODE_SIZE.width / 2 + 40;
    const height = Math.max(0, ...points.map(({ y }) => y)) + NODE_SIZE.height / 2 + 50;
    const whole = Math.min(1, clientWidth / width, clientHeight / height);
    const zoom = whole < LEAST_FIT ? LEGIBLE_ZOOM : whole;
    const margin = (room: number, size: number): number => Math.max(0, (room - size * zoom) / 2);
    void flow.setViewport({ x: margin(clientWidth, width), y: margin(clientHeight, height), zoom });
    reveal(urgent);
  };
  const isReady = flow.viewportInitialized;
  const known = useRef(places);
  useEffect(() => {
    const added = [...places.keys()].find(id => !known.current.has(id));
    known.current = places;
    if (!added) return;
    fit();
    reveal(chosen || added);
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- a poll must not move the view
  }, [places]);
  // oxlint-disable-next-line react-hooks/exhaustive-deps -- as above
  useEffect(fit, [isReady, filter]);
  useEffect(() => {
    reveal(chosen);
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- as above
  }, [chosen, filter]);
  return fit;
}

function nodeOf(item: Item, { places }: Layout, chosen: string): MapNode {
  return {
    id: item.id,
    type: 'item',
    position: places.get(item.id) ?? { x: 0, y: 0 },
    data: { item, isChosen: item.id === chosen },
    handles: HANDLES,
    measured: NODE_SIZE,
    ...NODE_SIZE
  };
}

function edgeOf(link: Link, { routes }: Layout, chosen: string): MapEdge {
  const { source, target, kind } = link;
  const isChosen = source === chosen || target === chosen;
  return {
    id: wireId(link),
    type: 'link',
    source,
    target,
    className: `vgd-jobmap-${kind}${isChosen ? ' vgd-jobmap-chosen' : ''}`,
    data: { route: routes.get(wireId(link)) }
  };
}

function Box({ data: { item, isChosen } }: NodeProps<MapNode>): JSX.Element {
  const isJob = 'job' in item;
  const reasons = isJob ? [] : item.dataset.reasons.map(({ text }) => text);
  const style = { '--vgd-node-color': isJob ? '#a6bbcf' : '#c7e9c0' } as CSSProperties;
  return (
    <>
      <Handle type="target" position={Position.Left} isConnectable={false} />
      <button
        type="button"
        className={`vgd-node vgd-jobmap-node${isChosen ? ' vgd-selected' : ''}`}
        style={style}
        title={[isJob ? item.job.target : item.dataset.name, ...reasons].join('\n')}
        aria-pressed={isChosen}
        data-kind={isJob ? 'job' : 'dataset'}
        data-state={stateOf(item)}
        data-testid={`map-${isJob ? 'job' : 'dataset'}-${item.label}`}
      >
        <span className="vgd-node-icon">
          <Icon name={isJob ? 'clock' : ICONS[item.dataset.kind]} size={18} />
        </span>
        <span className="vgd-node-text">
          <span className="vgd-node-label">{item.label}</span>
          <span className="vgd-node-summary">
            <i className="vgd-side-dot" /> {summaryOf(item)}
          </span>
        </span>
      </button>
      <Handle type="source" position={Position.Right} isConnectable={false} />
    </>
  );
}

function Wire(props: EdgeProps<MapEdge>): JSX.Element {
  const { sourceX, sourceY, targetX, targetY, data } = props;
  const ends = { from: { x: sourceX, y: sourceY }, to: { x: targetX, y: targetY } };
  const path = data?.route ? routePath(ends, data.route, 'right').path : getBezierPath(props)[0];
  return <BaseEdge path={path} interactionWidth={0} />;
}
