/** The space of a group: its jobs with their runs, its deployments, its files. */

import type { JSX } from 'react';
import { Icon } from '../../canvas/icons.js';
import { DeploymentItem } from '../cluster/DeploymentItem.js';
import { ClusterContext } from '../cluster/store.js';
import { JobsView } from '../jobs/JobsView.js';
import { Pages } from '../sidebar/Pages.js';
import { Answering } from '../sidebar/Section.js';
import { useSide } from '../sidebar/store.js';
import { GroupFiles } from './GroupFiles.js';
import { useDeploymentsOf, useJobsOf, type SpaceProps } from './stores.js';

export function GroupSpace(props: SpaceProps & { readonly isOpen: boolean }): JSX.Element {
  const { hub, space, isOpen } = props;
  const { name } = space;
  return (
    <li className="vgd-side-item vgd-group-space" data-testid={`space-${name}`}>
      <button
        type="button"
        className="vgd-side-head"
        aria-expanded={isOpen}
        data-testid={`space-${name}-open`}
        onClick={() => {
          hub.unfold(isOpen ? '' : name);
        }}
      >
        <Icon name={isOpen ? 'down' : 'right'} size={12} />
        <span className="vgd-side-name">{name}</span>
        <span className="vgd-side-figure">{name === '@shared' ? 'for everybody' : ''}</span>
      </button>
      {isOpen ? (
        <Pages
          of={name}
          pages={[
            ['jobs', 'Jobs', () => <Jobs hub={hub} space={space} />],
            ['deployments', 'Deployments', () => <Deployments hub={hub} space={space} />],
            ['files', 'Files', () => <GroupFiles hub={hub} space={space} />]
          ]}
        />
      ) : null}
    </li>
  );
}

function Jobs({ hub, space }: SpaceProps): JSX.Element {
  return <JobsView store={useJobsOf(hub, space.name)} />;
}

function Deployments({ hub, space }: SpaceProps): JSX.Element {
  const store = useDeploymentsOf(hub, space.name);
  const { known, lost, deployments } = useSide(store);
  return (
    <ClusterContext.Provider value={store}>
      <Answering known={known} lost={lost} />
      <ul>
        {deployments.map(deployment => (
          <DeploymentItem key={deployment.name} deployment={deployment} />
        ))}
      </ul>
      {known && deployments.length === 0 ? (
        <p className="vgd-side-empty">
          No flows are deployed here.
          {space.permissions.has('deployments:change')
            ? ' Choose this space in “Deploy with rollout and placement …” on a canvas.'
            : ''}
        </p>
      ) : null}
    </ClusterContext.Provider>
  );
}
