/** The banner shown while the flow or any message is paused. */

import type { JSX } from 'react';
import { keyText } from '../commands/command.js';
import { commandOf } from '../commands/index.js';
import { useEditor, useLive } from '../context.js';
import { Icon } from '../icons.js';

const ACTIONS = [
  { id: 'continue', text: 'Continue' },
  { id: 'step', text: 'Step' },
  { id: 'breakpoints', text: 'Show' }
] as const;

export function PausedBanner(): JSX.Element | null {
  const { live, scope } = useEditor();
  const { paused, waiting } = useLive(live, store => store.debugger(), 'debugger');
  if (!paused && waiting === 0) return null;
  const held = waiting === 1 ? '1 message paused' : `${waiting} messages paused`;
  return (
    <div className="vgd-paused" role="status" data-testid="paused-banner">
      <Icon name="pause" size={14} />
      <span>{paused ? `Paused${waiting ? ` · ${held}` : ''}` : held}</span>
      {ACTIONS.map(({ id, text }) => (
        <button
          key={id}
          type="button"
          className="vgd-button"
          title={keyText(commandOf(id))}
          data-testid={`paused-${id}`}
          onClick={() => {
            commandOf(id).run(scope());
          }}
        >
          {text}
        </button>
      ))}
    </div>
  );
}
