/** Switches of what a running flow shows at its nodes, beside the state of the run. */

import type { JSX } from 'react';
import { labelOf } from '../commands/command.js';
import { commandOf } from '../commands/index.js';
import { useEditor, useLive } from '../context.js';
import { ToolButton } from '../ToolButton.js';

const SWITCHES = ['figures', 'heat-map'] as const;

export function OverlaySwitches(): JSX.Element | null {
  const { live, scope } = useEditor();
  const { running } = useLive(live, store => store.state(), 'state');
  if (!running) return null;
  const now = scope();
  return (
    <span className="vgd-overlay-switches">
      {SWITCHES.map(id => {
        const command = commandOf(id);
        return (
          <ToolButton
            key={id}
            name={id}
            icon={command.icon ?? 'none'}
            label={labelOf(command, now)}
            pressed={command.toggled?.(now) === true}
            onClick={() => {
              command.run(scope());
            }}
          />
        );
      })}
    </span>
  );
}
