/** A hook that polls while the panel is visible. */

import { useEffect, useState } from 'react';
import { Poller } from './poller.js';
import { useSide, type SideStore } from './store.js';

/**
 * @param poll See `Poller`. A new function restarts the polling.
 * @param again If false, polling stops after the first success.
 * @returns The error of the last poll, or empty.
 */
export function usePolling<Facts extends object>(
  store: SideStore<Facts>,
  poll: () => Promise<() => void>,
  again = true
): string {
  const { seen } = useSide(store);
  const [failure, setFailure] = useState('');
  useEffect(() => {
    if (!seen) return undefined;
    const poller = new Poller(async () => {
      const take = await poll();
      return () => {
        setFailure('');
        take();
        if (!again) poller.pause();
      };
    }, setFailure);
    poller.resume();
    return () => {
      poller.pause();
    };
  }, [poll, seen, again]);
  return failure;
}
