/** A hook that loads time series, and polls them while the panel is visible. */

import { useCallback, useState } from 'react';
import { NO_RECORDING, type Recording } from '../model/metrics.js';
import type { Query } from '../../../lab/api.js';
import { usePolling } from '../../../lab/sidebar/usePolling.js';
import { useOperationsStore } from './store.js';

/** @param query The query of the `series` route. With an `end`, it is sent only once. */
export function useRecording(query: Query): Recording {
  const store = useOperationsStore();
  const [recording, setRecording] = useState(NO_RECORDING);
  const text = JSON.stringify(query);
  const poll = useCallback(async () => {
    const answer = await store.peek(['series'], JSON.parse(text) as Query);
    return () => {
      setRecording(answer as Recording);
    };
  }, [store, text]);
  usePolling(store, poll, !('end' in query));
  return recording;
}
