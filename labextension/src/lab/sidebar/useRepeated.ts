/** A hook that polls while the panel is visible. */

import { useEffect, useState } from 'react';
import { Repeated } from './repeated.js';
import { useSide, type SideStore } from './store.js';

/**
 * @param poll See `Poller`. A new function restarts the polling.
 * @param again If false, polling stops after the first success.
 * @returns The error of the last poll, or empty.
 */
export function useRepeated<Facts extends object>(
  store: SideStore<Facts>,
  look: () => Promise<() => void>,
  again = true
): string {
  const { seen } = useSide(store);
  const [failure, setFailure] = useState('');
  useEffect(() => {
    if (!seen) return undefined;
    const repeated = new Repeated(async () => {
      const take = await look();
      return () => {
        setFailure('');
        take();
        if (!again) repeated.pause();
      };
    }, setFailure);
    repeated.resume();
    return () => {
      repeated.pause();
    };
  }, [look, seen, again]);
  return failure;
}
