/** A hook that returns the items of a list or object, fetching further pages as needed. */

import { useEffect, useState } from 'react';
import { reasonOf } from '../../model/reason.js';
import { itemsOfPage, requestFor, type ValueView, type ValueSource } from '../../model/value.js';
import { useServices } from '../context.js';

export type Item = readonly [string | number, unknown];

interface Items {
  readonly items: readonly Item[];
  /** A request is in flight. */
  readonly waiting: boolean;
  /** The error of the last request, or an empty string. */
  readonly reason: string;
}

/** @param limit The number of items to load. With 0, none are requested. */
export function useItems(
  shown: Extract<ValueView, { kind: 'list' | 'object' }>,
  source: ValueSource | undefined,
  limit: number
): Items {
  const { host } = useServices();
  const [more, setMore] = useState<{
    readonly ref: ValueSource['ref'];
    readonly items: readonly Item[];
  }>();
  const [failed, setFailed] = useState<{
    readonly ref: ValueSource['ref'];
    readonly reason: string;
  }>();
  // `more` may belong to a replaced value; it is shown until the new items arrive
  const rest = more && more.ref === source?.ref ? more.items : [];
  const reason = failed && failed.ref === source?.ref ? failed.reason : '';
  const start = shown.items.length + rest.length;
  const count = Math.min(limit, shown.size) - start;
  const waiting = source !== undefined && count > 0 && !reason;
  const place = JSON.stringify(source);

  useEffect(() => {
    if (!waiting) return;
    let cancelled = false;
    const { ref } = source;
    host.ask(...requestFor('get', source, { start, count })).then(
      page => {
        const fetched = itemsOfPage(page);
        if (cancelled) return;
        if (fetched.length === 0) setFailed({ ref, reason: 'No more items.' });
        else setMore({ ref, items: [...rest, ...fetched] });
      },
      (error: unknown) => {
        if (!cancelled) setFailed({ ref, reason: reasonOf(error) });
      }
    );
    return () => {
      cancelled = true;
    };
  }, [host, place, start, count, waiting]); // oxlint-disable-line react-hooks/exhaustive-deps -- `place` and `start` stand for `source` and `rest`
  return { items: [...shown.items, ...(more?.items ?? [])].slice(0, shown.size), waiting, reason };
}
