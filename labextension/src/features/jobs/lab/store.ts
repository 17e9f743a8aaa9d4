/** What the panel of jobs shows: the jobs, and the one whose form is open. */

import { createContext, useContext } from 'react';
import type { JsonObject } from '../../../model/entry.js';
import { parseJobs, type Job } from '../model/jobs.js';
import { SideStore, useSide, type Requests, type Side } from '../../../lab/sidebar/store.js';

/** A job while a person writes it. */
export interface Draft {
  /** Empty: it is a new one. */
  readonly id: string;
  /** As the server takes it (`vgd_kernel/features/jobs/model.py`, JobPlan). */
  readonly plan: JsonObject;
}

interface JobsFacts {
  readonly jobs: readonly Job[];
  /** Null: no form is open. */
  readonly draft: Draft | null;
}

export interface JobsState extends JobsFacts, Side {
  /** The person may run and cancel. */
  readonly mayRun: boolean;
  /** The person may add, change and remove jobs. */
  readonly mayChange: boolean;
}

export class JobsStore extends SideStore<JobsFacts> {
  /** @param open Opens a file of the server. */
  constructor(
    api: Requests,
    readonly open: (path: string) => void
  ) {
    super(api, { jobs: [], draft: null }, async glance => ({
      jobs: parseJobs(await glance(['jobs']))
    }));
  }

  /** Opens the form of a job, or of a new one; null closes it. */
  edit(draft: Draft | null): void {
    this.keep({ draft });
  }

  /** Opens the form of a new job for a notebook or a flow. */
  schedule(target: string): void {
    this.edit({ id: '', plan: { target } });
  }
}

export const JobsContext = createContext<JobsStore | null>(null);

export function useJobsStore(): JobsStore {
  const store = useContext(JobsContext);
  if (!store) throw new Error('useJobsStore was called outside JobsView; render it inside.');
  return store;
}

export function useJobs(): JobsState {
  const state = useSide(useJobsStore());
  return {
    ...state,
    mayRun: state.permissions.has('jobs:run'),
    mayChange: state.permissions.has('jobs:change')
  };
}
