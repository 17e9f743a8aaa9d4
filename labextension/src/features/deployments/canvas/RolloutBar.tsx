/** A bar on the canvas with the progress of a rollout, and then its result. */

import { useState, type JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { useEditor, useLive } from '../../../canvas/context.js';
import { rolloutDetails } from '../model/rollout.js';

export function RolloutBar(): JSX.Element | null {
  const { live, host } = useEditor();
  const { rollout, verdict } = (useLive(live, store => store.state(), 'state').raw ??
    {}) as Partial<Rest.Deployment>;
  /** This canvas saw a rollout, and its result has not been dismissed. */
  const [followed, setFollowed] = useState(false);
  if (rollout && !followed) setFollowed(true);
  if (!rollout && !(followed && verdict)) return null;
  const button = (title: string, act: () => void): JSX.Element => (
    <button
      type="button"
      className="vgd-button"
      data-testid={`rollout-${title.toLowerCase()}`}
      onClick={act}
    >
      {title}
    </button>
  );
  return (
    <div className="vgd-rollout" data-testid="rollout">
      {rollout ? <progress aria-label="Rollout" value={rollout.progress} /> : null}
      <span role={rollout ? undefined : 'status'}>
        {rollout ? rollout.text : verdict}
        {rollout ? <small>{rolloutDetails(rollout).join(' · ')}</small> : null}
      </span>
      {rollout
        ? host.capabilities.deploy && (
            <>
              {button('Finish', () => host.placing?.endRollout?.('finish'))}
              {button('Abort', () => host.placing?.endRollout?.('abort'))}
            </>
          )
        : button('Close', () => {
            setFollowed(false);
          })}
    </div>
  );
}
