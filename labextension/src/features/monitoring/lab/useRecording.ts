/** A hook that loads time series, and polls them while the panel is visible. */

import { useCallback, useState } from 'react';
import { NO_RECORDING, type Recording } from '../model/levels.js';
import type { Query } from '../../../lab/api.js';
import { useRepeated } from '../../../lab/sidebar/useRepeated.js';
import { useOperationsStore } from './store.js';

/** @param query The query of the `series` route. With an `end`, it is sent only once. */
export function useRecording(query: Query): Recording {
  const store = useOperationsStore();
  const [recording, setRecording] = useState(NO_RECORDING);
  const text = JSON.stringify(query);
  const look = useCallback(async () => {
    const answer = await store.peek(['series'], JSON.parse(text) as Query);
    return () => {
      setRecording(answer as Recording);
    };
  }, [store, text]);
  useRepeated(store, look, !('end' in query));
  return recording;
}
