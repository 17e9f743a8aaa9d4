/** Shows the error of a failed change request, or asks for the consent that it lacked. */

import type { JSX } from 'react';
import type { Change } from './useChange.js';

export function RequestError(props: Pick<Change, 'refused' | 'answer'>): JSX.Element | null {
  const { refused, answer } = props;
  if (!refused) return null;
  return (
    <>
      <p className="vgd-side-reason" role="alert" data-testid="change-refused">
        {refused}
      </p>
      {answer ? (
        <div className="vgd-side-actions">
          <button
            type="button"
            data-testid="change-confirm"
            onClick={() => {
              answer(true);
            }}
          >
            Go ahead
          </button>
          <button
            type="button"
            onClick={() => {
              answer(false);
            }}
          >
            Cancel
          </button>
        </div>
      ) : null}
    </>
  );
}
