/** A visual diff of two versions of a flow, with added, removed, changed and moved nodes. */

import {
  Controls,
  Handle,
  Position,
  ReactFlow,
  ReactFlowProvider,
  useReactFlow,
  type NodeProps
} from '@xyflow/react';
import { memo, useEffect, useMemo, useState, type JSX } from 'react';
import { isTab, labelOf } from '../../model/entry.js';
import { useEditor } from '../context.js';
import { Background } from '../stage/Background.js';
import { SIGNS } from './DifferenceList.js';
import { diffGraph, tabsOf, type Compared, type ComparedNode } from './diffGraph.js';

const ORIGIN: [number, number] = [0.5, 0.5];
const FIT = { padding: '6%', maxZoom: 1 } as const;
const NODE_TYPES = { compared: memo(Box) };

export function Comparison({ compared, dark }: { compared: Compared; dark: boolean }): JSX.Element {
  return (
    <div
      className="vgd-comparison"
      data-testid="comparison"
      role="region"
      aria-label="Flow comparison"
    >
      <ReactFlowProvider>
        <Picture compared={compared} dark={dark} />
      </ReactFlowProvider>
    </div>
  );
}

function Picture({ compared, dark }: { compared: Compared; dark: boolean }): JSX.Element {
  const { palette, ui } = useEditor();
  const flow = useReactFlow();
  const tabs = useMemo(() => tabsOf(compared), [compared]);
  const [chosen, setChosen] = useState('');
  const tab = tabs.find(({ id }) => id === chosen)?.id ?? tabs[0]?.id ?? '';
  const { nodes, edges } = useMemo(
    () => diffGraph(compared, tab, palette),
    [compared, tab, palette]
  );
  const { showing } = ui;
  useEffect(() => {
    requestAnimationFrame(() => void flow.fitView(FIT));
  }, [flow, tab, compared]);
  useEffect(() => {
    if (!showing) return;
    const place = tabs.find(({ members }) => members.has(showing));
    if (place) setChosen(place.id);
    requestAnimationFrame(() => {
      void flow.fitView({ nodes: [{ id: showing }], maxZoom: 1, duration: 200 });
    });
  }, [showing, tabs, flow]);
  return (
    <>
      <div className="vgd-comparison-tabs" role="group" aria-label="Tabs with differences">
        {tabs.map(({ id, entry, count }) => (
          <button
            key={id}
            type="button"
            aria-pressed={id === tab}
            onClick={() => {
              setChosen(id);
            }}
          >
            {entry && isTab(entry) ? labelOf(entry) : 'No tab'} <b>{count}</b>
          </button>
        ))}
        <Legend />
      </div>
      <ReactFlow
        nodes={nodes}
        edges={edges}
        nodeTypes={NODE_TYPES}
        nodeOrigin={ORIGIN}
        nodesDraggable={false}
        nodesConnectable={false}
        edgesFocusable={false}
        deleteKeyCode={null}
        forceColorMode={dark ? 'dark' : 'light'}
        minZoom={0.1}
        fitView
        fitViewOptions={FIT}
        onlyRenderVisibleElements
      >
        <Background />
        <Controls showInteractive={false} />
      </ReactFlow>
    </>
  );
}

function Legend(): JSX.Element {
  return (
    <span className="vgd-legend" aria-hidden="true">
      {Object.entries(SIGNS).map(([kind, sign]) => (
        <span key={kind} data-kind={kind}>
          <i>{sign}</i>
          {kind}
        </span>
      ))}
    </span>
  );
}

function Box({ id, data }: NodeProps<ComparedNode>): JSX.Element {
  const { ui } = useEditor();
  const { kind, label, color, ghost } = data;
  return (
    <div
      className="vgd-compared"
      data-kind={kind}
      data-ghost={ghost}
      data-testid={ghost ? undefined : `compared-${id}`}
      data-showing={ui.showing === id}
      style={{ borderLeftColor: color }}
    >
      <Handle type="target" position={Position.Left} isConnectable={false} />
      {kind ? <i aria-label={kind}>{SIGNS[kind]}</i> : null}
      <span>{label}</span>
      <Handle type="source" position={Position.Right} isConnectable={false} />
    </div>
  );
}
