/** The progress of a rollout in the sidebar, with Finish and Abort buttons. */

import type { JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { useCluster, type PageProps } from './store.js';
import { rolloutDetails } from '../model/rollout.js';

export function RolloutProgress(
  props: PageProps & { readonly rollout: Rest.Rollout }
): JSX.Element {
  const { deployment, change, rollout } = props;
  const { mayChange } = useCluster();
  const ends = [
    ['finish', 'Finish', 'Promote the new revision now and accept its differences'],
    ['abort', 'Abort', 'Roll back to the previous revision']
  ] as const;
  return (
    <div className="vgd-side-rollout" data-testid="rollout">
      <progress aria-label={`Rollout of ${deployment.name}`} value={rollout.progress} />
      <p>{rollout.text}</p>
      {rolloutDetails(rollout).map(text => (
        <p key={text}>{text}</p>
      ))}
      {mayChange ? (
        <div className="vgd-side-actions">
          {ends.map(([verb, title, about]) => (
            <button
              key={verb}
              type="button"
              title={about}
              disabled={change.busy}
              data-testid={`rollout-${verb}`}
              onClick={() => {
                change.ask('POST', ['deployments', deployment.name, 'rollout', verb]);
              }}
            >
              {title}
            </button>
          ))}
        </div>
      ) : null}
    </div>
  );
}
