/**
 * Handles drawing and reconnecting wires with the mouse. A new wire released on the empty canvas
 * opens the node chooser, and an existing one is deleted, as in Node-RED. Escape cancels.
 */

import {
  useReactFlow,
  useReactFlowStoreApi,
  type Connection,
  type Edge,
  type FinalConnectionState,
  type HandleType
} from '@xyflow/react';
import { useEffect, useRef } from 'react';
import type { Point } from '../../model/geometry.js';
import { checkWireTo } from '../../model/joinInputs.js';
import type { WireEnds } from '../../model/entry.js';
import { useEditor } from '../context.js';
import { portOf } from '../graph.js';
import { inputOfHandle, type CanvasNode, type Wire } from '../elements.js';
import { useStable } from '../stable.js';
import { elementsAt } from '../shadowDom.js';

export interface WireHandlers {
  readonly isValidConnection: (connection: Connection | Edge) => boolean;
  readonly onConnect: (connection: Connection) => void;
  readonly onConnectEnd: (event: MouseEvent | TouchEvent, end: FinalConnectionState) => void;
  readonly onReconnect: (old: Wire, connection: Connection) => void;
  readonly onReconnectStart: () => void;
  readonly onReconnectEnd: (
    event: MouseEvent | TouchEvent,
    old: Wire,
    fixed: HandleType,
    end: FinalConnectionState
  ) => void;
}

export function endsOf(connection: Connection | Edge): WireEnds {
  return {
    source: connection.source,
    port: portOf(connection.sourceHandle),
    target: connection.target
  };
}

/** The id of the node under the mouse; groups and notes are background. */
export function nodeAt({ x, y }: Point): string | null {
  const node = elementsAt(x, y)
    .map(element => element.closest('.react-flow__node'))
    .find(node => node?.matches(':not(.react-flow__node-frame, .react-flow__node-note)'));
  return node?.getAttribute('data-id') ?? null;
}

/**
 * Whether a wire was released at a port, as opposed to on a node or beside it. The middle of a
 * downward node is within reach of both its ports, so the one that cannot take the wire is ignored.
 */
function isAtPort({ fromHandle, toHandle, toNode }: FinalConnectionState): boolean {
  if (!toNode) return false;
  return toNode.data['direction'] !== 'down' || toHandle?.type !== fromHandle.type;
}

function pointOf(event: MouseEvent | TouchEvent): Point {
  const at = 'clientX' in event ? event : event.changedTouches[0];
  return { x: at?.clientX ?? 0, y: at?.clientY ?? 0 };
}

// The handlers must be stable, or React Flow re-renders every node.
export function useWireHandlers(): WireHandlers {
  const { scope, palette, ui, actions } = useEditor();
  const flow = useReactFlow<CanvasNode, Wire>();
  const { connectionStore, optionsStore } = useReactFlowStoreApi();
  const reconnecting = useRef(false);
  const cancelled = useRef(false);
  useEffect(() => {
    const controller = new AbortController();
    const leave = (event: KeyboardEvent): void => {
      if (event.key !== 'Escape' || !connectionStore.getState().connection.inProgress) return;
      event.stopPropagation();
      cancelled.current = true;
      // React Flow has no other way to end a connection
      optionsStore.getState().domNode?.getRootNode().dispatchEvent(new MouseEvent('mouseup'));
      cancelled.current = reconnecting.current = false;
    };
    // In a shadow root, React Flow misses a button that is released outside it.
    const release = (event: MouseEvent): void => {
      const { connection } = connectionStore.getState();
      const root = optionsStore.getState().domNode?.getRootNode();
      if (!connection.inProgress || !root || event.composedPath().includes(root)) return;
      root.dispatchEvent(new MouseEvent('mouseup', event));
    };
    document.addEventListener('mouseup', release, { signal: controller.signal });
    document.addEventListener('keydown', leave, { capture: true, signal: controller.signal });
    return () => {
      controller.abort();
    };
  }, [connectionStore, optionsStore]);
  return {
    isValidConnection: useStable(connection => {
      const input = inputOfHandle(connection.targetHandle);
      return checkWireTo(endsOf(connection), input, scope().snapshot.byId, palette).allowed;
    }),
    onConnect: useStable(connection => {
      if (cancelled.current) return;
      actions.wire(endsOf(connection), inputOfHandle(connection.targetHandle));
    }),
    onConnectEnd: useStable((event, end) => {
      if (
        cancelled.current ||
        reconnecting.current ||
        end.isValid ||
        !end.fromNode ||
        isAtPort(end)
      )
        return;
      const point = pointOf(event);
      const node = end.fromNode.id;
      const forward = end.fromHandle.type === 'source';
      const port = forward ? portOf(end.fromHandle.id) : 0;
      const input = inputOfHandle(end.fromHandle.id);
      const onto = nodeAt(point);
      if (onto !== null) {
        if (onto === node) return;
        actions.wire({ source: forward ? node : onto, port, target: forward ? onto : node }, input);
        return;
      }
      const at = flow.screenToFlowPosition(point);
      const ends = forward ? { from: { node, port } } : { from: null, before: node, input };
      ui.set({ chooser: { kind: 'add', at, ...ends } });
    }),
    onReconnect: useStable((old, connection) => {
      if (!old.data || cancelled.current) return;
      actions.rewire(old.data.ends, endsOf(connection), inputOfHandle(connection.targetHandle));
    }),
    onReconnectStart: useStable(() => {
      reconnecting.current = true;
    }),
    onReconnectEnd: useStable((event, old, fixed, end) => {
      reconnecting.current = false;
      if (cancelled.current || end.isValid || isAtPort(end) || !old.data) return;
      const { ends } = old.data;
      const onto = nodeAt(pointOf(event));
      if (onto === null) actions.unwire(ends);
      else if (fixed === 'source') actions.rewire(ends, { ...ends, target: onto });
      else actions.rewire(ends, { source: onto, port: 0, target: ends.target });
    })
  };
}
