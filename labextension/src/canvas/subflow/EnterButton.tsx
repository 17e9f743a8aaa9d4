/** The button on a subflow instance that opens the subflow. */

import type { JSX } from 'react';
import { labelOf, type Entry } from '../../model/entry.js';
import { definitionOf } from '../../model/subflows.js';
import { enterSubflow } from '../commands/subflows.js';
import { useServices } from '../context.js';
import { Icon } from '../icons.js';

export function EnterButton({ entry }: { entry: Entry }): JSX.Element | null {
  const { scope } = useServices();
  const definition = definitionOf(entry);
  if (!definition) return null;
  const label = `Open subflow ${labelOf(entry, '')}`.replace(entry.type, '').trim();
  return (
    <button
      type="button"
      className="vgd-enter nodrag"
      title={label}
      aria-label={label}
      data-testid={`enter-${entry.id}`}
      onClick={event => {
        event.stopPropagation();
        enterSubflow(scope(), definition);
      }}
      onDoubleClick={event => {
        event.stopPropagation();
      }}
    >
      <Icon name="enter" size={13} />
    </button>
  );
}
