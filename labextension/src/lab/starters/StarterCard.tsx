/** The button of one starter, on an empty flow document and in the launcher's dialog. */

import type { JSX } from 'react';
import { Icon } from '../../canvas/icons.js';
import { needsOf, type Starter } from './starters.js';

interface StarterCardProps {
  readonly starter: Starter;
  /** The name of the starter that is being opened, if any. */
  readonly opening?: string;
  readonly onChoose: () => void;
}

export function StarterCard({ starter, opening = '', onChoose }: StarterCardProps): JSX.Element {
  return (
    <button
      type="button"
      disabled={opening !== ''}
      data-testid={`starter-${starter.name}`}
      onClick={onChoose}
    >
      <Icon name={starter.icon} size={20} />
      <b>{opening === starter.name ? 'Opening…' : starter.title}</b>
      <span>{starter.summary}</span>
      {needsOf(starter) ? <small>{needsOf(starter)}</small> : null}
    </button>
  );
}
