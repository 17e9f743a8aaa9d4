/** A hook that sends change requests and tracks their busy and error state. */

import { useCallback, useState } from 'react';
import { reasonOf } from '../../model/reason.js';
import type { SideStore } from './store.js';

export interface Change {
  readonly busy: boolean;
  readonly refused: string;
  readonly ask: (method: string, path: readonly string[], body?: unknown) => void;
}

export function useChange(store: Pick<SideStore<object>, 'change'>): Change {
  const [busy, setBusy] = useState(false);
  const [refused, setRefused] = useState('');
  const ask = useCallback<Change['ask']>(
    (method, path, body) => {
      setBusy(true);
      setRefused('');
      store
        .change(method, path, body)
        .catch((error: unknown) => {
          setRefused(reasonOf(error));
        })
        .finally(() => {
          setBusy(false);
        });
    },
    [store]
  );
  return { busy, refused, ask };
}
