/** The drawing area: a React Flow view of one tab that handles drops, wiring and selection. */

import { EdgeChangeset, ReactFlow, SelectionMode, useReactFlow } from '@xyflow/react';
import { useRef, useState, type DragEvent, type JSX, type MouseEvent, type ReactNode } from 'react';
import type { JsonObject } from '../model/entry.js';
import type { Point } from '../model/geometry.js';
import { ConnectionHint } from './ConnectionHint.js';
import { useEditor, useSnapshot } from './context.js';
import { shownEntries, wireId, type CanvasNode, type Wire } from './elements.js';
import type { Graph } from './graph.js';
import { filterOfClick } from './debug/filter.js';
import { dropFiles, useFileBrowserDrop } from './files/useFileDrop.js';
import { AutoUpdate } from './overlay/Freshness.js';
import { useAutoFit } from './useAutoFit.js';
import { FAR_NODE_TYPES, Overview, useFarView } from './overview.js';
import { GuideLines } from './guides/GuideLines.js';
import { LinkWires } from './link/LinkWires.js';
import { PendingWire } from './link/PendingWire.js';
import { PresenceLayer } from './presence/PresenceLayer.js';
import { openMenu } from './menu/openMenu.js';
import { NODE_FIELDS_MIME, NODE_TYPE_MIME, SPLICING_MIME } from './palette/PaletteItem.js';
import { renderSlot, SLOTS } from './slots.js';
import { useStable } from './stable.js';
import { useNearby } from './stage/virtualize.js';
import { Background } from './stage/Background.js';
import { useViewportTracker } from './stage/viewportTracker.js';
import { EDGE_TYPES, NODE_TYPES } from './stage/nodeTypes.js';
import { Minimap } from './stage/Minimap.js';
import { inputAt, markInput } from './stage/dropOnInput.js';
import { markWire, offerNodes, wireUnder } from './stage/dropOnWire.js';
import { useWireHandlers } from './stage/useWireHandlers.js';
import { useDragHandlers } from './stage/useDragHandlers.js';
import { StrokeLine } from './stroke/StrokeLine.js';
import { useStroke } from './stroke/useStroke.js';

const NO_WIRES: Wire[] = [];
const ORIGIN: [number, number] = [0.5, 0.5];
const GRID: [number, number] = [10, 10];
/** The middle button of the mouse moves the view whatever the tool is. */
const MIDDLE = [1];

export function Stage({
  graph,
  dark,
  starters
}: {
  graph: Graph;
  dark: boolean;
  starters?: ReactNode;
}): JSX.Element {
  const { store, live, ui, actions, host, scope } = useEditor();
  const [isActive, setActive] = useState(false);
  const pressed = useRef<string | undefined>(undefined);
  const { byId, entries, direction = 'right' } = useSnapshot(store);
  const locked = byId.get(ui.tab)?.['locked'] === true;
  // the graph has a tab's nodes one render later than the store
  const isEmpty = graph.nodes.length === 0 && shownEntries(entries, ui.tab).length === 0;
  const flow = useReactFlow<CanvasNode, Wire>();
  const stage = useRef<HTMLDivElement>(null);
  useAutoFit(stage, graph, ui.tab, direction);
  const wheelScrolls = direction === 'down' && host.docking?.isDocked === true; // like its code
  const { sight, moving, controls } = useViewportTracker(stage, wheelScrolls, viewport => {
    host.code?.storeViewport(actions.view.keyOf(ui.tab), viewport);
  });
  const { far, covered } = useFarView(graph, sight, moving);
  const nearby = useNearby(graph, sight, { moving: moving !== '', far, covered });
  const grouping = useDragHandlers(stage);

  useFileBrowserDrop(stage);
  const connecting = useWireHandlers();
  const [stroke, strokeHandlers] = useStroke(stage);

  const onNodeMenu = useStable((event: MouseEvent, node: CanvasNode) => {
    if (!graph.selected.has(node.id)) graph.select([node.id]);
    openMenu(event, ui, node.type === 'frame' ? 'group' : 'node', node.id);
  });
  const onSelectionMenu = useStable((event: MouseEvent) => {
    openMenu(event, ui, 'node', '');
  });
  const onWireMenu = useStable((event: MouseEvent, wire: Wire) => {
    graph.onWiresChange(new EdgeChangeset([{ id: wire.id, type: 'select', selected: true }]));
    openMenu(event, ui, 'wire', wire.id);
  });
  const onPaneMenu = useStable((event: MouseEvent | globalThis.MouseEvent) => {
    openMenu(event, ui, 'pane', '');
  });

  const placed = (at: Point): Point => (ui.snap ? snapped(at) : at);
  /** Highlights the wire or the input that a node dragged from the palette would be connected to. */
  const markUnder = (event: DragEvent, takes: boolean): void => {
    const at = flow.screenToFlowPosition({ x: event.clientX, y: event.clientY });
    const target = event.type === 'dragover' ? inputAt(at, graph.nodes) : undefined;
    markInput(stage.current, target);
    const wire = takes && !target ? wireUnder(event.clientX, event.clientY, graph) : undefined;
    markWire(stage.current, wire, wire ? wireId(wire) : '');
  };
  const onDrop = (event: DragEvent): void => {
    markUnder(event, false);
    const at = flow.screenToFlowPosition({ x: event.clientX, y: event.clientY });
    if (event.dataTransfer.files.length > 0) {
      event.preventDefault();
      event.stopPropagation();
      void dropFiles(scope, [...event.dataTransfer.files], placed(at));
      return;
    }
    const type = event.dataTransfer.getData(NODE_TYPE_MIME);
    if (!type) return;
    event.preventDefault();
    stage.current?.closest<HTMLElement>('.vgd-editor')?.focus({ preventScroll: true });
    const fields = event.dataTransfer.getData(NODE_FIELDS_MIME);
    const target = inputAt(at, graph.nodes);
    actions.add(type, placed(target?.at ?? at), {
      ...target,
      fields: fields.startsWith('{') ? (JSON.parse(fields) as JsonObject) : undefined,
      into: target ? undefined : wireUnder(event.clientX, event.clientY, graph)
    });
  };

  return (
    <div
      ref={stage}
      className="vgd-stage"
      data-direction={direction}
      data-multiple={graph.selected.size > 1}
      data-moving={moving}
      data-far={far || covered}
      data-covered={covered}
      data-tool={ui.tool}
      data-testid="stage"
      {...strokeHandlers}
      onDragOver={event => {
        const { types } = event.dataTransfer;
        if (!types.includes(NODE_TYPE_MIME) && !types.includes('Files')) return;
        event.preventDefault();
        event.dataTransfer.dropEffect = 'copy';
        markUnder(event, types.includes(SPLICING_MIME));
      }}
      onDragLeave={event => {
        markUnder(event, false);
      }}
      onDrop={onDrop}
      onScrollCapture={({ target }) => {
        // The browser scrolls to a node, as for a text search, and React Flow would take that back.
        const element = target as Element;
        if (!element.matches('.react-flow')) return;
        actions.view.scroll({ x: element.scrollLeft, y: element.scrollTop });
      }}
      onPointerMove={({ clientX, clientY }) => {
        actions.view.point({ x: clientX, y: clientY });
      }}
      onPointerLeave={() => {
        actions.view.point(null);
        setActive(false);
      }}
      onPointerDown={() => {
        setActive(true);
      }}
      onClick={event => {
        if (ui.panel !== 'debug') return;
        const node = (event.target as Element).closest<HTMLElement>('.react-flow__node');
        const debug = filterOfClick(ui.debug, live.events(), node?.dataset['id'] ?? '');
        if (debug !== ui.debug) ui.set({ debug });
      }}
      onMouseDownCapture={({ detail, target }) => {
        if (detail > 1) return;
        const body = (target as Element).closest('[data-node-type]');
        pressed.current = body?.closest<HTMLElement>('.react-flow__node')?.dataset['id'];
      }}
      onDoubleClick={(event: MouseEvent) => {
        const { clientX, clientY, target } = event;
        if ((target as Element).matches('.react-flow__pane, .react-flow__edge *')) {
          // a panel or a notice can move the node away between the two clicks
          if (pressed.current) actions.open(pressed.current);
          else offerNodes(scope(), clientX, clientY);
        }
      }}
    >
      <ReactFlow
        nodes={nearby.nodes}
        edges={far ? NO_WIRES : nearby.wires}
        nodeTypes={far ? FAR_NODE_TYPES : NODE_TYPES}
        edgeTypes={EDGE_TYPES}
        nodeOrigin={ORIGIN}
        onNodesChange={graph.onNodesChange}
        onEdgesChange={graph.onWiresChange}
        {...controls}
        {...connecting}
        {...grouping}
        onNodeContextMenu={onNodeMenu}
        onSelectionContextMenu={onSelectionMenu}
        onEdgeContextMenu={onWireMenu}
        onPaneContextMenu={onPaneMenu}
        forceColorMode={dark ? 'dark' : 'light'}
        snapToGrid={ui.snap}
        snapGrid={GRID}
        minZoom={0.1}
        maxZoom={2}
        deleteKeyCode={null}
        selectionMode={SelectionMode.Partial}
        panOnDrag={ui.tool === 'hand' ? true : MIDDLE}
        selectionOnDrag={ui.tool === 'box'}
        nodesDraggable={!locked}
        nodesConnectable={!locked}
        edgesReconnectable={!locked}
        panOnScroll={wheelScrolls}
        zoomOnDoubleClick={false}
        preventScrolling={isActive || ui.large || !host.keepKeys || host.docking?.isDocked === true} // let a notebook scroll
        connectionRadius={24}
        elevateEdgesOnSelect={false} // the grips at the ends of a raised wire would cover ports
      >
        <Background />
        {renderSlot(SLOTS.stageLayers, { graph })}
        <PresenceLayer graph={graph} />
        {far || covered ? (
          <Overview graph={graph} sight={sight} covered={covered} />
        ) : (
          <LinkWires graph={graph} />
        )}
        <PendingWire />
        <GuideLines guides={graph.guides} />
      </ReactFlow>
      {ui.minimap ? <Minimap graph={graph} sight={sight} /> : null}
      <StrokeLine stroke={stroke} />
      <ConnectionHint />
      <AutoUpdate />
      {!isEmpty ? null : host.readOnly && starters ? starters : <Empty>{starters}</Empty>}
    </div>
  );
}

function Empty({ children }: { children: ReactNode }): JSX.Element {
  return (
    <div className="vgd-empty" data-testid="empty">
      <div className="vgd-drop-zone" data-testid="drop-zone">
        <strong>This flow is empty</strong>
        <span>Drop a file here, such as a CSV file from the file browser.</span>
        <span>Or add a node: double-click, or use the palette.</span>
      </div>
      {children}
    </div>
  );
}

function snapped(point: Point): Point {
  return { x: Math.round(point.x / GRID[0]) * GRID[0], y: Math.round(point.y / GRID[1]) * GRID[1] };
}
