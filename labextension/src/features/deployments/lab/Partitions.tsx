/** The Partitions page of a deployment: the worker, state and throughput of each replica. */

import type { JSX } from 'react';
import { Icon } from '../../../canvas/icons.js';
import { stepsText } from '../../../canvas/overlay/format.js';
import { isRunning, partitionsOf, type Replica } from '../model/cluster.js';
import { OFFLINE_BEHAVIORS } from '../model/placement.js';
import { useCluster, type PageProps } from './store.js';

export function Partitions({ deployment, change }: PageProps): JSX.Element {
  const { mayChange } = useCluster();
  const partitions = [...partitionsOf(deployment)];
  if (partitions.length === 0) {
    return <p className="vgd-side-empty">Not assigned to a worker yet.</p>;
  }
  return (
    <ul className="vgd-side-parts" data-testid="parts">
      {partitions.map(([name, replicaList]) => (
        <li key={name} data-testid={`partition-${name}`}>
          <div className="vgd-side-part">
            <b title={name}>{name}</b>
            {replicaList[0]?.device ? (
              <span>{replicaList.length === 1 ? '1 device' : `${replicaList.length} devices`}</span>
            ) : mayChange ? (
              <Scale
                partition={name}
                count={replicaList.length}
                disabled={change.busy}
                onCount={replicas => {
                  const path = ['deployments', deployment.name, 'scale'];
                  change.ask('POST', path, { partition: name, replicas });
                }}
              />
            ) : (
              <span>{replicaCount(replicaList.length)}</span>
            )}
          </div>
          <ul>
            {replicaList.map(replica => (
              <ReplicaRow
                key={replica.replica}
                copy={replica}
                // do not repeat the deployment's reason
                reason={deployment.reason.includes(replica.reason) ? '' : replica.reason}
              />
            ))}
          </ul>
        </li>
      ))}
    </ul>
  );
}

function ReplicaRow(props: { readonly copy: Replica; readonly reason: string }): JSX.Element {
  const { state, device, rate, queued, when_alone } = props.copy;
  const worker = device ?? props.copy.worker;
  const rule = !device && when_alone && OFFLINE_BEHAVIORS.find(([key]) => key === when_alone)?.[1];
  return (
    <li className="vgd-side-copy" data-state={state}>
      <i className="vgd-side-dot" />
      <span>
        {state}
        {worker ? ` on ${worker}` : ''}
      </span>
      {isRunning(state) ? (
        <span className="vgd-side-figure">
          {queued > 0 ? `${queued} queued · ` : ''}
          {stepsText(rate)}
        </span>
      ) : null}
      {rule ? <p data-testid="when-alone">Offline behavior: {rule}</p> : null}
      {props.reason ? <p>{props.reason}</p> : null}
    </li>
  );
}

function Scale(props: {
  readonly partition: string;
  readonly count: number;
  readonly disabled: boolean;
  readonly onCount: (count: number) => void;
}): JSX.Element {
  const { partition, count, disabled, onCount } = props;
  return (
    <span className="vgd-side-scale" role="group" aria-label={`Replicas of ${partition}`}>
      <button
        type="button"
        aria-label={`Remove a replica of ${partition}`}
        title="Remove replica"
        disabled={disabled || count < 2}
        data-testid={`less-${partition}`}
        onClick={() => {
          onCount(count - 1);
        }}
      >
        <Icon name="minus" size={10} />
      </button>
      <output>{replicaCount(count)}</output>
      <button
        type="button"
        aria-label={`Add a replica of ${partition}`}
        title="Add replica"
        disabled={disabled}
        data-testid={`more-${partition}`}
        onClick={() => {
          onCount(count + 1);
        }}
      >
        <Icon name="plus" size={10} />
      </button>
    </span>
  );
}

function replicaCount(count: number): string {
  return count === 1 ? '1 replica' : `${count} replicas`;
}
