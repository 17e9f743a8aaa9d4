/** Highlights the target of a wire being dragged, and shows why a connection is not allowed. */

import { useConnection, useReactFlow, ViewportPortal } from '@xyflow/react';
import type { JSX } from 'react';
import { checkWireTo } from '../model/joinInputs.js';
import { useEditor } from './context.js';
import { inputOfHandle } from './elements.js';
import { portOf } from './graph.js';
import { nodeAt } from './stage/useWireHandlers.js';

export function ConnectionHint(): JSX.Element | null {
  const { store, palette } = useEditor();
  const flow = useReactFlow();
  const connection = useConnection();
  if (!connection.inProgress) return null;
  const { fromHandle, fromNode, toNode, toHandle } = connection;
  const onto = toNode?.id ?? nodeAt(flow.flowToScreenPosition(connection.to));
  if (onto === null || (onto === fromNode.id && !toNode)) return null;
  const forward = fromHandle.type === 'source';
  const check = checkWireTo(
    {
      source: forward ? fromNode.id : onto,
      port: portOf(forward ? fromHandle.id : toHandle?.id),
      target: forward ? onto : fromNode.id
    },
    inputOfHandle(forward ? toHandle?.id : fromHandle.id),
    store.getSnapshot().byId,
    palette
  );
  const text = check.allowed ? check.warning : check.reason;
  const node = flow.getInternalNode(onto);
  return (
    <>
      {node ? (
        <ViewportPortal>
          <div
            className="vgd-wire-target"
            data-allowed={check.allowed}
            style={{
              transform: `translate(${node.internals.positionAbsolute.x}px, ${node.internals.positionAbsolute.y}px)`,
              width: node.measured.width,
              height: node.measured.height
            }}
          />
        </ViewportPortal>
      ) : null}
      {text ? (
        <div className="vgd-hint" role="status">
          {text}
        </div>
      ) : null}
    </>
  );
}
