/** The store of the cluster panel: polls workers and deployments. */

import { createContext, useContext } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { NO_WORKERS, parseDeployment, type Deployment, type Workers } from '../model/cluster.js';
import { SideStore, useSide, type Requests, type PanelState } from '../../../lab/sidebar/store.js';
import type { Change } from '../../../lab/sidebar/useChange.js';

interface ClusterFacts extends Workers {
  readonly deployments: readonly Deployment[];
}

export interface ClusterState extends ClusterFacts, PanelState {
  /** The user can change deployments. */
  readonly mayChange: boolean;
}

export class ClusterStore extends SideStore<ClusterFacts> {
  /** @param withWorkers Listing the workers starts them, which guests are not allowed to do. */
  constructor(api: Requests, { withWorkers = true } = {}) {
    super(api, { ...NO_WORKERS, deployments: [] }, async get => {
      const [workers, { deployments }] = (await Promise.all([
        withWorkers ? get(['workers']) : NO_WORKERS,
        get(['deployments'])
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

/** The props of each page of a deployment. */
export interface PageProps {
  readonly deployment: Deployment;
  readonly change: Change;
}
