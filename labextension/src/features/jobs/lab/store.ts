/** The store of the Jobs panel: polls the jobs and holds the job that is being edited. */

import { createContext, useContext } from 'react';
import type { JsonObject } from '../../../model/entry.js';
import { parseJobs, type Job } from '../model/jobs.js';
import { JOBS_CHANGED } from '../../../canvas/host.js';
import { SideStore, useSide, type Requests, type PanelState } from '../../../lab/sidebar/store.js';

/** A job that is being edited. */
export interface Draft {
  /** Empty for a new job. */
  readonly id: string;
  /** In the server's format (`vgd_kernel/features/jobs/model.py`, JobPlan). */
  readonly plan: JsonObject;
}

interface JobsFacts {
  readonly jobs: readonly Job[];
  /** Null: no form is open. */
  readonly draft: Draft | null;
}

export interface JobsState extends JobsFacts, PanelState {
  /** The user can start and cancel runs. */
  readonly mayRun: boolean;
  /** The user can add, change and remove jobs. */
  readonly mayChange: boolean;
}

/** A window event that opens the map of jobs; its `detail` is the `JobsStore` of the space. */
export const SHOW_MAP = 'vgd-show-job-map';

export class JobsStore extends SideStore<JobsFacts> {
  /**
   * @param open Opens a file of the server.
   * @param save Saves a file if it is open with changes.
   * @param tag Tags a notebook's cell `parameters`, and saves it.
   */
  constructor(
    api: Requests,
    readonly open: (path: string, isCopy?: boolean) => void,
    private readonly save?: (path: string) => Promise<void>,
    readonly tag?: (path: string, cell: number) => Promise<void>
  ) {
    super(api, { jobs: [], draft: null }, async get => ({
      jobs: parseJobs(await get(['jobs']))
    }));
  }

  /** Opens the form of a job, or of a new one; null closes it. */
  edit(draft: Draft | null): void {
    this.update({ draft });
  }

  /** Saves a job's file before starting runs. Notifies the open canvases, which list their jobs. */
  override async change(method: string, path: readonly string[], body?: unknown): Promise<unknown> {
    const [, id, ...action] = path;
    const job = this.getSnapshot().jobs.find(each => each.id === id);
    if (job && ['runs', 'backfills'].includes(action.join('/'))) await this.save?.(job.target);
    const answer = await super.change(method, path, body);
    window.dispatchEvent(new Event(JOBS_CHANGED));
    return answer;
  }

  showMap(): void {
    window.dispatchEvent(new CustomEvent(SHOW_MAP, { detail: this }));
  }

  /** A store of the same jobs, which polls while another panel is visible. */
  twin(): JobsStore {
    return new JobsStore(this.api, this.open, this.save, this.tag);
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
