/** A hook that validates the job form on the server after each change. */

import { useEffect, useState } from 'react';
import type { JsonObject } from '../../../../model/entry.js';
import { reasonOf } from '../../../../model/reason.js';
import type { Checked } from '../../model/check.js';
import { useJobsStore } from '../store.js';

/** Debounce delay. */
const PAUSE_MS = 250;

/** Returns the latest validation result (null before the first) and any request error. */
export function useChecked(
  plan: JsonObject,
  fileVersion: number
): { checked: Checked | null; failure: string } {
  const { api } = useJobsStore();
  const [checked, setChecked] = useState<Checked | null>(null);
  const [failure, setFailure] = useState('');
  useEffect(() => {
    let isCanceled = false;
    const timer = setTimeout(() => {
      api.request('POST', ['jobs', 'check'], plan).then(
        answer => {
          if (isCanceled) return;
          setChecked(answer as Checked);
          setFailure('');
        },
        (error: unknown) => {
          if (!isCanceled) setFailure(reasonOf(error));
        }
      );
    }, PAUSE_MS);
    return () => {
      isCanceled = true;
      clearTimeout(timer);
    };
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- the result depends on the file too
  }, [api, plan, fileVersion]);
  return { checked, failure };
}
