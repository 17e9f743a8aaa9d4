/** Lists the items that one space shares with the user, each limited to its share's permissions. */

import type { JSX } from 'react';
import { Icon } from '../../../canvas/icons.js';
import type { Share } from '../../../model/spaces.js';
import { ClusterContext, DeploymentItem } from '../../deployments/lab/api.js';
import { JobForm, JobItem, JobsContext } from '../../jobs/lab/api.js';
import { GuestContext, useSide } from '../../../lab/sidebar/store.js';
import type { Hub } from '../../../lab/spaces.js';
import { useDeploymentsOf, useJobsOf } from './stores.js';

interface SharedProps {
  readonly hub: Hub;
  readonly space: string;
  readonly shares: readonly Share[];
}

export function SharedBy({ hub, space, shares }: SharedProps): JSX.Element {
  const of = (kind: Share['kind']): Share[] => shares.filter(share => share.kind === kind);
  return (
    <>
      <li className="vgd-shared-by">From {space}</li>
      {[...of('report'), ...of('page')].map(({ kind, name, title }) => (
        <li key={`${kind} ${name}`} className="vgd-side-item">
          <a
            className="vgd-space-row"
            href={kind === 'page' ? hub.pagesOf(space, name) : hub.reportOf(space, name)}
            target="_blank"
            rel="noreferrer"
            data-testid={`shared-${kind}-${title}`}
          >
            <Icon name="chart" size={13} />
            <span className="vgd-side-name">{title}</span>
            <span className="vgd-side-figure">{kind}</span>
          </a>
        </li>
      ))}
      {of('flow').map(({ name, deployment, permissions }) => (
        <li key={name} className="vgd-side-item">
          <button
            type="button"
            className="vgd-space-row"
            title={`Open ${name}`}
            data-testid={`shared-flow-${name}`}
            onClick={() => {
              hub.actions.showCanvas({ space, kind: 'flow', name, deployment, permissions });
            }}
          >
            <Icon name="graph" size={13} />
            <span className="vgd-side-name">{name.split('/').at(-1)}</span>
            <span className="vgd-side-figure">flow</span>
          </button>
        </li>
      ))}
      {of('job').length > 0 ? <Jobs hub={hub} space={space} shares={of('job')} /> : null}
      {of('deployment').length > 0 ? (
        <Deployments hub={hub} space={space} shares={of('deployment')} />
      ) : null}
    </>
  );
}

function Jobs({ hub, space, shares }: SharedProps): JSX.Element {
  const store = useJobsOf(hub, space);
  const { jobs, draft, known, lost } = useSide(store);
  return (
    <JobsContext.Provider value={store}>
      {shares.map(share => {
        const job = jobs.find(({ id }) => id === share.name);
        return (
          <GuestContext.Provider key={share.name} value={share.permissions}>
            {draft?.id === share.name ? (
              <li className="vgd-side-item vgd-jobs">
                <JobForm draft={draft} />
              </li>
            ) : job && !lost ? (
              <JobItem job={job} />
            ) : (
              <Absent share={share} known={known} lost={lost} />
            )}
          </GuestContext.Provider>
        );
      })}
    </JobsContext.Provider>
  );
}

function Deployments({ hub, space, shares }: SharedProps): JSX.Element {
  const store = useDeploymentsOf(hub, space);
  const { deployments, known, lost } = useSide(store);
  return (
    <ClusterContext.Provider value={store}>
      {shares.map(share => {
        const deployment = deployments.find(({ name }) => name === share.name);
        return (
          <GuestContext.Provider key={share.name} value={share.permissions}>
            {deployment && !lost ? (
              <DeploymentItem deployment={deployment} />
            ) : (
              <Absent share={share} known={known} lost={lost} />
            )}
          </GuestContext.Provider>
        );
      })}
    </ClusterContext.Provider>
  );
}

/** A placeholder for a shared item that has not loaded; a stopped space takes seconds to start. */
function Absent(props: {
  readonly share: Share;
  readonly known: boolean;
  readonly lost: string;
}): JSX.Element {
  const { share, known, lost } = props;
  return (
    <li className="vgd-side-item">
      <div className="vgd-space-row">
        <Icon name="clock" size={13} />
        <span className="vgd-side-name">{share.title}</span>
        <span className="vgd-side-figure">{known || lost ? 'not available' : 'Loading…'}</span>
      </div>
      {lost ? <p className="vgd-side-reason">{lost}</p> : null}
    </li>
  );
}
