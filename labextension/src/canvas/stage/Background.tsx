/**
 * The dotted background of the canvas.
 *
 * It is opaque, inside the transformed viewport and larger than any flow, so the browser keeps
 * nodes, wires and dots in one layer. Without it, each long wire gets its own layer, and all of
 * them are composited again on every pan.
 */

import { ViewportPortal } from '@xyflow/react';
import type { JSX } from 'react';

export function Background(): JSX.Element {
  return (
    <ViewportPortal>
      <div className="vgd-paper" />
    </ViewportPortal>
  );
}
