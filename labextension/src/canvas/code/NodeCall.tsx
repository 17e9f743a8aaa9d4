/** A node's call above its form, because a form under a cell scrolls that cell out of view. */

import type { JSX } from 'react';
import { useEditor } from '../context.js';
import { useCode } from './link.js';

export function NodeCall({ id }: { readonly id: string }): JSX.Element | null {
  const { host, ui } = useEditor();
  const call = useCode(host.code, state => state.calls[id]);
  const isCodeVisible = host.docking?.isDocked === true && !ui.large;
  if (!call || isCodeVisible) return null;
  return (
    <div
      className="vgd-node-call"
      role="region"
      aria-label="Call in the cell"
      title="The code of this node. Done writes your changes into the cell."
      data-testid="node-call"
      tabIndex={0} // a long call scrolls
    >
      {call}
    </div>
  );
}
