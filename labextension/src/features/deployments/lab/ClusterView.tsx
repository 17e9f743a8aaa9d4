/** The cluster panel: lists deployments and workers. */

import type { JSX } from 'react';
import { Icon } from '../../../canvas/icons.js';
import { ConnectionStatus, Section } from '../../../lab/sidebar/Section.js';
import { DeploymentItem } from './DeploymentItem.js';
import { ClusterContext, useCluster, useClusterStore, type ClusterStore } from './store.js';
import { WorkerItem } from './WorkerItem.js';

export function ClusterView({ store }: { readonly store: ClusterStore }): JSX.Element {
  return (
    <ClusterContext.Provider value={store}>
      <Cluster />
    </ClusterContext.Provider>
  );
}

function Cluster(): JSX.Element {
  const { known, lost, problem, scheduler, dashboard, deployments, workers, outdated, refused } =
    useCluster();
  return (
    <div className="vgd-side" data-lost={lost !== ''} data-testid="cluster">
      <ConnectionStatus known={known} lost={lost} problem={problem} />
      {known ? (
        <>
          <Section title="Deployments" count={deployments.length} empty={<NoDeployments />}>
            {deployments.map(deployment => (
              <DeploymentItem key={deployment.name} deployment={deployment} />
            ))}
          </Section>
          <Section
            title="Workers"
            count={workers.length + outdated.length + refused.length}
            empty={<NoWorkers />}
            tool={dashboard ? <Dashboard path={dashboard} /> : null}
          >
            {workers.map(worker => (
              <WorkerItem key={worker.name} worker={worker} />
            ))}
            {[...outdated, ...refused].map(({ name, reason }) => (
              <li key={name} className="vgd-side-item" data-state="refused">
                <span className="vgd-side-name">{name}</span>
                <p className="vgd-side-reason">{reason}</p>
              </li>
            ))}
          </Section>
          {scheduler && !dashboard ? <NoDashboard /> : null}
        </>
      ) : null}
    </div>
  );
}

function Dashboard({ path }: { readonly path: string }): JSX.Element {
  const { api } = useClusterStore();
  return (
    <a href={api.address(path)} target="_blank" rel="noreferrer" data-testid="dask-dashboard">
      Dask dashboard <Icon name="export" size={11} />
    </a>
  );
}

function NoDashboard(): JSX.Element {
  return (
    <details className="vgd-side-empty" data-testid="no-dashboard">
      <summary>Dask dashboard</summary>
      <p>
        The dashboard requires bokeh on the scheduler’s machine. Install it, then restart the
        server:
      </p>
      <code>pip install &quot;visualgriddev[dashboard]&quot;</code>
    </details>
  );
}

function NoDeployments(): JSX.Element {
  if (!useCluster().mayChange)
    return (
      <p className="vgd-side-empty" data-testid="no-deployments">
        No flows are deployed.
      </p>
    );
  return (
    <p className="vgd-side-empty" data-testid="no-deployments">
      No flows are deployed. Open a flow and click <b>Deploy</b> to run it on a worker, even when
      this page is closed.
    </p>
  );
}

function NoWorkers(): JSX.Element {
  const { scheduler } = useCluster();
  return (
    <div className="vgd-side-empty" data-testid="no-workers">
      <p>
        No workers yet. The built-in workers take a few seconds to start. To start one manually:
      </p>
      <code>
        vgd worker <span>--scheduler {scheduler || 'ADDRESS'}</span> <span>--label site=here</span>
      </code>
      <p>
        To add a machine, run <code>vgd ca token NAME</code>. It prints the command to run on that
        machine.
      </p>
    </div>
  );
}
