/** What the panel of the cluster shows. */

import { createContext, useContext } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { NO_WORKERS, parseDeployment, type Deployment, type Workers } from '../model/cluster.js';
import { SideStore, useSide, type Requests, type Side } from '../../../lab/sidebar/store.js';
import type { Change } from '../../../lab/sidebar/useChange.js';

interface ClusterFacts extends Workers {
  readonly deployments: readonly Deployment[];
}

export interface ClusterState extends ClusterFacts, Side {
  /** The person may change what runs. */
  readonly mayChange: boolean;
}

export class ClusterStore extends SideStore<ClusterFacts> {
  /** @param withWorkers Asking for the workers starts them, and a guest may not. */
  constructor(api: Requests, { withWorkers = true } = {}) {
    super(api, { ...NO_WORKERS, deployments: [] }, async glance => {
      const [workers, { deployments }] = (await Promise.all([
        withWorkers ? glance(['workers']) : NO_WORKERS,
        glance(['deployments'])
      ])) as [Workers, Rest.Responses['listDeployments']];
      return { ...workers, deployments: deployments.map(parseDeployment) };
    });
  }
}

export const ClusterContext = createContext<ClusterStore | null>(null);

export function useClusterStore(): ClusterStore {
  const store = useContext(ClusterContext);
  if (!store) throw new Error('useClusterStore was called outside ClusterView; render it inside.');
  return store;
}

export function useCluster(): ClusterState {
  const state = useSide(useClusterStore());
  return { ...state, mayChange: state.permissions.has('deployments:change') };
}

/** What each page of a deployment gets. */
export interface PageProps {
  readonly deployment: Deployment;
  readonly change: Change;
}
