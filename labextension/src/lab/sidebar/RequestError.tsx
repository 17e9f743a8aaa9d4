/** Shows the error of a failed change request. */

import type { JSX } from 'react';
import type { Change } from './useChange.js';

export function RequestError({ refused }: Pick<Change, 'refused'>): JSX.Element | null {
  if (!refused) return null;
  return (
    <p className="vgd-side-reason" role="alert" data-testid="change-refused">
      {refused}
    </p>
  );
}
