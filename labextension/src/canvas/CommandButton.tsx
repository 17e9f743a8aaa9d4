/** A toolbar button for a command, with its icon, shortcut and enabled state. */

import type { JSX } from 'react';
import { isEnabled, isOffered, keyText, labelOf } from './commands/command.js';
import { commandOf } from './commands/index.js';
import { restarts } from './commands/run.js';
import { useEditor, useLive } from './context.js';
import { ToolButton } from './ToolButton.js';

interface CommandButtonProps {
  readonly id: string;
  /** Shows a dot for unseen content. */
  readonly news?: boolean;
}

export function CommandButton({ id, news = false }: CommandButtonProps): JSX.Element | null {
  const { scope, live } = useEditor();
  useLive(live, store => store.state(), 'state');
  useLive(live, store => store.verdict(), 'state');
  useLive(live, store => store.recording(), 'recording');
  const command = commandOf(id);
  const now = scope();
  if (!isOffered(command, now)) return null;
  const key = keyText(command);
  const label = labelOf(command, now);
  const { running, where, edited } = live.state();
  const again = running && edited && command.button?.appliesEditsTo === where;
  const text = id === 'run' && restarts(now) ? 'Restart' : command.button?.text;
  const pressed = command.toggled?.(now);
  const tone = command.button?.tone;
  return (
    <ToolButton
      name={id}
      icon={command.icon ?? 'none'}
      label={key ? `${label} (${key})` : label}
      disabled={!isEnabled(command, now)}
      essential={command.button?.essential === true}
      news={news || again === true}
      {...(text === undefined ? {} : { text })}
      {...(pressed === undefined ? {} : { pressed })}
      {...(tone === undefined ? {} : { tone })}
      onClick={() => {
        command.run(scope());
      }}
    />
  );
}
