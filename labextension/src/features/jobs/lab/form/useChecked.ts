/** Asks the server, a moment after a job was changed, what it says of it. */

import { useEffect, useState } from 'react';
import type { JsonObject } from '../../../../model/entry.js';
import { reasonOf } from '../../../../model/reason.js';
import type { Checked } from '../../model/check.js';
import { useJobsStore } from '../store.js';

/** A person who types is not interrupted. */
const PAUSE_MS = 250;

/** What the server said last, null before; and why it did not answer. */
export function useChecked(plan: JsonObject): { checked: Checked | null; failure: string } {
  const { api } = useJobsStore();
  const [checked, setChecked] = useState<Checked | null>(null);
  const [failure, setFailure] = useState('');
  useEffect(() => {
    let over = false;
    const timer = setTimeout(() => {
      api.request('POST', ['jobs', 'check'], plan).then(
        answer => {
          if (over) return;
          setChecked(answer as Checked);
          setFailure('');
        },
        (error: unknown) => {
          if (!over) setFailure(reasonOf(error));
        }
      );
    }, PAUSE_MS);
    return () => {
      over = true;
      clearTimeout(timer);
    };
  }, [api, plan]);
  return { checked, failure };
}
