/** A hook that loads a job's runs, newest first, and polls while one is active. */

import { useCallback, useState } from 'react';
import { isOver, parseRuns, type Job, type JobRun } from '../model/jobs.js';
import { usePolling } from '../../../lab/sidebar/usePolling.js';
import { useJobsStore } from './store.js';

export interface Runs {
  /** Null before the server has answered. */
  readonly runs: readonly JobRun[] | null;
  /** The error of the last request, or empty. */
  readonly failure: string;
}

export function useRuns({ id, last_run }: Job): Runs {
  const store = useJobsStore();
  const [runs, setRuns] = useState<readonly JobRun[] | null>(null);
  const poll = useCallback(async () => {
    const latest = parseRuns(await store.api.request('GET', ['jobs', id, 'runs']));
    return () => {
      setRuns(latest);
    };
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- a new run, or its end, is to be seen
  }, [store, id, last_run?.id, last_run?.state]);
  const isActive = runs === null || !runs.every(isOver);
  return { runs, failure: usePolling(store, poll, isActive) };
}
