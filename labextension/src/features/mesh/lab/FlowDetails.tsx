/** The details of a deployment in the Mesh panel: its state, log and flow file. */

import { useCallback, useEffect, useMemo, useState, type JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import {
  ClusterContext,
  ClusterStore,
  DeploymentItem,
  deploymentOf,
  LogLines
} from '../../deployments/lab/api.js';
import { useSide } from '../../../lab/sidebar/store.js';
import { useChange } from '../../../lab/sidebar/useChange.js';
import { usePolling } from '../../../lab/sidebar/usePolling.js';
import type { MeshStore } from './store.js';

interface FlowProps {
  readonly name: string;
  readonly store: MeshStore;
  readonly open: (path: string) => void;
}

export function FlowDetails({ name, store, open }: FlowProps): JSX.Element {
  const cluster = useMemo(() => new ClusterStore(store.api), [store]);
  const { seen } = useSide(store);
  useEffect(() => {
    cluster.show(seen);
    return () => {
      cluster.show(false);
    };
  }, [cluster, seen]);
  const [files, setFiles] = useState<readonly string[]>([]);
  const findFiles = useCallback(async () => {
    const { flows } = (await store.api.request('GET', ['flows'])) as Rest.Responses['listFlows'];
    const all = (await store.api.request('GET', [
      'deployments'
    ])) as Rest.Responses['listDeployments'];
    return () => {
      setFiles(
        flows.map(({ path }) => path).filter(path => deploymentOf(path, all.deployments) === name)
      );
    };
  }, [store, name]);
  usePolling(store, findFiles, false);
  const { known, lost, deployments } = useSide(cluster);
  const change = useChange(cluster);
  const deployment = deployments.find(each => each.name === name);
  if (!deployment) {
    return (
      <p className="vgd-side-empty">
        {lost || (known ? `${name} is no longer deployed.` : 'Loading…')}
      </p>
    );
  }
  return (
    <ClusterContext.Provider value={cluster}>
      <ul>
        <DeploymentItem deployment={deployment} />
      </ul>
      {files.map(path => (
        <button
          key={path}
          type="button"
          className="vgd-mesh-row"
          onClick={() => {
            open(path);
          }}
        >
          Open {path}
        </button>
      ))}
      <section aria-label="Log">
        <header>
          <h2>Log</h2>
        </header>
        <div className="vgd-mesh-about">
          <LogLines deployment={deployment} change={change} />
        </div>
      </section>
    </ClusterContext.Provider>
  );
}
