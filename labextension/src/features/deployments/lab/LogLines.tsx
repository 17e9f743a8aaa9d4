/** The Log page of a deployment: polls for node and platform log lines, newest last. */

import { useCallback, useRef, useState, type JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { useAutoScroll } from '../../../lab/sidebar/useAutoScroll.js';
import { usePolling } from '../../../lab/sidebar/usePolling.js';
import { useClusterStore, type PageProps } from './store.js';

/** Lines that are shown; the server keeps more. */
const MAX_LINES = 300;

export function LogLines({ deployment: { name } }: PageProps): JSX.Element {
  const store = useClusterStore();
  const [lines, setLines] = useState<readonly Rest.LogLine[]>([]);
  const next = useRef(0);
  const poll = useCallback(async () => {
    const query = { after: String(next.current), wait_s: '0' };
    const response = (await store.api.request(
      'GET',
      ['deployments', name, 'logs'],
      undefined,
      query
    )) as Rest.Responses['listLogs'];
    return () => {
      const fresh = response.logs;
      next.current = response.next;
      if (fresh.length > 0) setLines(old => [...old, ...fresh].slice(-MAX_LINES));
    };
  }, [store, name]);
  const failure = usePolling(store, poll);
  const following = useAutoScroll<HTMLOListElement>(lines);
  return (
    <>
      {failure ? <p className="vgd-side-reason">{failure}</p> : null}
      <ol
        {...following}
        className="vgd-side-log"
        aria-label={`Log for ${name}`}
        tabIndex={0}
        data-testid="log"
      >
        {lines.map(({ seq, level, node, name = node, text, time }) => (
          <li key={seq} data-level={level}>
            <time dateTime={new Date(time * 1000).toISOString()}>
              {new Date(time * 1000).toLocaleTimeString([], { hour12: false })}
            </time>{' '}
            {level === 'info' ? '' : `${level}: `}
            {name ? <b>{name}: </b> : null}
            {text}
          </li>
        ))}
      </ol>
    </>
  );
}
