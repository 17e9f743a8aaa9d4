/** The zoom, fit, minimap, full-window and dock buttons in the corner of the stage. */

import type { JSX } from 'react';
import { CommandButton } from './CommandButton.js';
import { useRovingFocus } from './rovingFocus.js';

const COMMANDS = ['zoom-out', 'zoom-in', 'fit', 'minimap', 'fill-window', 'dock'];

export function ViewTools(): JSX.Element {
  const roving = useRovingFocus();
  return (
    <div className="vgd-view-tools" role="toolbar" aria-label="View" {...roving}>
      {COMMANDS.map(id => (
        <CommandButton key={id} id={id} />
      ))}
    </div>
  );
}
