/** A hook that sends a GET request, and repeats it when the request or `version` changes. */

import { useEffect, useState } from 'react';
import type { Requests } from '../../../lab/sidebar/store.js';
import { reasonOf } from '../../../model/reason.js';

export interface GetResult<Answer> {
  readonly answer: Answer | null;
  /** Why the request failed; empty if it did not. */
  readonly failure: string;
}

/** @param path With null, nothing is requested. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the route decides the type
export function useGet<Answer>(
  api: Requests,
  path: readonly string[] | null,
  query: Readonly<Record<string, string>> = {},
  version: unknown = ''
): GetResult<Answer> {
  const key = JSON.stringify([path, query]);
  const [result, setResult] = useState<GetResult<Answer> & { readonly key: string }>();
  useEffect(() => {
    const [route, parameters] = JSON.parse(key) as [typeof path, typeof query];
    if (!route) return undefined;
    let isCurrent = true;
    api.request('GET', route, undefined, parameters).then(
      answer => {
        if (isCurrent) setResult({ key, answer: answer as Answer, failure: '' });
      },
      (error: unknown) => {
        if (isCurrent) setResult({ key, answer: null, failure: reasonOf(error) });
      }
    );
    return () => {
      isCurrent = false;
    };
  }, [api, key, version]);
  return result?.key === key ? result : { answer: null, failure: '' };
}
