/** Shows collaborators' cursors and selections on the canvas, and publishes the local ones. */

import {
  useReactFlow,
  useOptionsStore,
  useViewportStore,
  ViewportPortal,
  type ReactFlowState
} from '@xyflow/react';
import { useEffect, useSyncExternalStore, type CSSProperties, type JSX } from 'react';
import type { Peer, Presence } from '../../model/presence.js';
import { useEditor } from '../context.js';
import type { Graph } from '../graph.js';

export function PresenceLayer({ graph }: { graph: Graph }): JSX.Element | null {
  const { host } = useEditor();
  return host.presence ? <Layer presence={host.presence} graph={graph} /> : null;
}

const domOf = (state: ReactFlowState): HTMLDivElement | null => state.domNode;

function Layer({ presence, graph }: { presence: Presence; graph: Graph }): JSX.Element {
  const { ui } = useEditor();
  const peers = useSyncExternalStore(presence.subscribe, presence.peers);
  usePublishActivity(presence, graph);
  const here = peers.filter(({ tab }) => tab === ui.tab);
  return (
    <ViewportPortal>
      {here.map(peer => (
        <Marks key={peer.client} peer={peer} graph={graph} />
      ))}
      {here.map(peer => (
        <Cursor key={peer.client} peer={peer} />
      ))}
    </ViewportPortal>
  );
}

/** Publishes the local user's tab, selection, open form and cursor. */
function usePublishActivity(presence: Presence, graph: Graph): void {
  const { ui } = useEditor();
  const flow = useReactFlow();
  const stage = useOptionsStore(domOf);
  const { tab, editing } = ui;
  useEffect(() => {
    presence.publish({ tab, selected: [...graph.selected], editing: editing ?? '' });
  }, [presence, tab, editing, graph.selected]);
  useEffect(() => {
    if (!stage) return;
    const controller = new AbortController();
    const { signal } = controller;
    const onMove = ({ clientX, clientY }: PointerEvent): void => {
      // the cursor's flow position does not change during a pan
      if (stage.closest('[data-moving="pan"]')) return;
      presence.publish({ cursor: flow.screenToFlowPosition({ x: clientX, y: clientY }) });
    };
    const onLeave = (): void => {
      presence.publish({ cursor: null });
    };
    stage.addEventListener('pointermove', onMove, { signal, passive: true });
    stage.addEventListener('pointerleave', onLeave, { signal });
    return () => {
      controller.abort();
    };
  }, [presence, flow, stage]);
}

function colored(peer: Peer): CSSProperties {
  return { '--vgd-peer': peer.color } as CSSProperties;
}

/** Outlines a peer's selected nodes, with the peer's name on the first. */
function Marks({ peer, graph }: { peer: Peer; graph: Graph }): JSX.Element {
  const ids = new Set(peer.editing ? [...peer.selected, peer.editing] : peer.selected);
  const nodes = ids.size > 0 ? graph.nodes.filter(node => ids.has(node.id)) : [];
  return (
    <>
      {nodes.map((node, index) => {
        const width = (node.measured?.width ?? node.width ?? 0) + 10;
        const height = (node.measured?.height ?? node.height ?? 0) + 10;
        const { x, y } = node.position;
        const place = `translate(${x - width / 2}px, ${y - height / 2}px)`;
        return (
          <div
            key={node.id}
            className="vgd-peer-mark"
            data-testid={`peer-mark-${node.id}`}
            style={{ ...colored(peer), width, height, transform: place }}
          >
            {index === 0 || node.id === peer.editing ? (
              <span>{node.id === peer.editing ? `${peer.name} is editing` : peer.name}</span>
            ) : null}
          </div>
        );
      })}
    </>
  );
}

/** A peer's cursor, which has the same size at every zoom. */
function Cursor({ peer }: { peer: Peer }): JSX.Element | null {
  const zoom = useViewportStore(({ transform }) => transform[2]);
  if (!peer.cursor) return null;
  const { x, y } = peer.cursor;
  return (
    <div
      className="vgd-peer-cursor"
      data-testid="peer-cursor"
      aria-hidden="true"
      style={{ ...colored(peer), transform: `translate(${x}px, ${y}px) scale(${1 / zoom})` }}
    >
      <svg width="16" height="18" viewBox="0 0 16 18">
        <path d="M1 1l5 15 2.6-6.2L15 7z" />
      </svg>
      <span>{peer.name}</span>
    </div>
  );
}
