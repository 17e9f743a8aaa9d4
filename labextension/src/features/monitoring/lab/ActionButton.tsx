/** A button that sends a change request; hidden from users without the permission. */

import type { JSX } from 'react';
import type { Change } from '../../../lab/sidebar/useChange.js';
import { useOperations } from './store.js';

export function ActionButton(props: {
  readonly label: string;
  /** A tooltip. */
  readonly title?: string;
  readonly needs: 'deployments:run' | 'deployments:change';
  readonly change: Change;
  readonly request: Readonly<Parameters<Change['ask']>>;
}): JSX.Element | null {
  const { label, title, needs, change, request } = props;
  if (!useOperations().permissions.has(needs)) return null;
  return (
    <button
      type="button"
      title={title}
      disabled={change.busy}
      onClick={() => {
        change.ask(...request);
      }}
    >
      {label}
    </button>
  );
}
