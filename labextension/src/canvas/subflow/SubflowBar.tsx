/** The bar above an open subflow, with breadcrumbs and buttons for its ports and settings. */

import type { JSX } from 'react';
import { labelOf } from '../../model/entry.js';
import { instancesOf, isSubflow } from '../../model/subflows.js';
import { labelOf as commandLabel, isEnabled } from '../commands/command.js';
import { commandOf } from '../commands/index.js';
import { useEditor, useSnapshot } from '../context.js';
import { Icon } from '../icons.js';

const COMMANDS = [
  'subflow-input',
  'subflow-output',
  'subflow-status',
  'edit-subflow',
  'delete-subflow'
] as const;

export function SubflowBar(): JSX.Element | null {
  const { ui, store, scope } = useEditor();
  const { byId, entries } = useSnapshot(store);
  const definition = byId.get(ui.tab);
  if (!definition || !isSubflow(definition)) return null;
  const trail = ui.trail.filter(id => byId.has(id));
  const uses = instancesOf(entries, definition.id).length;
  const now = scope();
  return (
    <div className="vgd-subflow-bar" data-testid="subflow-bar">
      <nav aria-label="Subflow breadcrumbs">
        {trail.map((id, index) => (
          <span key={id}>
            <button
              type="button"
              data-testid={`crumb-${id}`}
              onClick={() => {
                ui.set({ tab: id, trail: trail.slice(0, index) });
              }}
            >
              {labelOf(byId.get(id) ?? definition)}
            </button>
            <Icon name="right" size={11} />
          </span>
        ))}
        <strong>{labelOf(definition)}</strong>
        <small>{uses === 1 ? 'used once' : `used ${uses} times`}</small>
      </nav>
      {COMMANDS.map(id => {
        const command = commandOf(id);
        const label = commandLabel(command, now);
        return (
          <button
            key={id}
            type="button"
            className="vgd-tool"
            title={label}
            aria-label={label}
            aria-pressed={command.toggled?.(now)}
            disabled={!isEnabled(command, now)}
            data-testid={`bar-${id}`}
            onClick={() => {
              command.run(scope());
            }}
          >
            <Icon name={command.icon ?? 'none'} size={14} />
            {id === 'delete-subflow' || id === 'edit-subflow' ? null : <span>{SHORT[id]}</span>}
          </button>
        );
      })}
    </div>
  );
}

const SHORT = {
  'subflow-input': 'Input',
  'subflow-output': 'Output',
  'subflow-status': 'Status'
} as const;
