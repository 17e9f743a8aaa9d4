/** Hooks for the job and deployment stores of another space, which poll only while visible. */

import { useEffect, useMemo } from 'react';
import { ClusterStore } from '../../deployments/lab/api.js';
import { JobsStore } from '../../jobs/lab/api.js';
import { useSide, type SideStore } from '../../../lab/sidebar/store.js';
import type { Hub } from '../../../lab/spaces.js';

export function useJobsOf(hub: Hub, space: string): JobsStore {
  const store = useMemo(
    () =>
      new JobsStore(hub.home.inSpace(space), path => {
        hub.actions.openFile(space, path);
      }),
    [hub, space]
  );
  useShown(hub, store);
  return store;
}

export function useDeploymentsOf(hub: Hub, space: string): ClusterStore {
  const store = useMemo(
    () => new ClusterStore(hub.home.inSpace(space), { withWorkers: false }),
    [hub, space]
  );
  useShown(hub, store);
  return store;
}

function useShown(hub: Hub, store: Pick<SideStore<object>, 'show'>): void {
  const { seen } = useSide(hub);
  useEffect(() => {
    store.show(seen);
    return () => {
      store.show(false);
    };
  }, [store, seen]);
}
