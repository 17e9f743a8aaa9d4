/** A hook that sends change requests and tracks their busy and error state. */

import { useCallback, useState } from 'react';
import { consentRequest } from '../../model/consent.js';
import { isObject } from '../../model/entry.js';
import { reasonOf } from '../../model/reason.js';
import type { SideStore } from './store.js';

export interface Change {
  readonly busy: boolean;
  readonly refused: string;
  /** Set if the request was refused only for lack of consent. */
  readonly answer?: ((agrees: boolean) => void) | undefined;
  readonly ask: (method: string, path: readonly string[], body?: unknown) => void;
}

export function useChange(store: Pick<SideStore<object>, 'change'>): Change {
  const [busy, setBusy] = useState(false);
  const [refused, setRefused] = useState('');
  const [answer, setAnswer] = useState<Change['answer']>();
  const ask = useCallback<Change['ask']>(
    function send(method, path, body) {
      const clear = (): void => {
        setRefused('');
        setAnswer(undefined);
      };
      setBusy(true);
      clear();
      store
        .change(method, path, body)
        .catch((error: unknown) => {
          const request = consentRequest(error);
          setRefused(request?.text ?? reasonOf(error));
          if (!request || !isObject(body)) return;
          const confirm = [body['confirm'] ?? [], request.consents].flat();
          setAnswer(() => (agrees: boolean) => {
            if (agrees) send(method, path, { ...body, confirm });
            else clear();
          });
        })
        .finally(() => {
          setBusy(false);
        });
    },
    [store]
  );
  return { busy, refused, answer, ask };
}
