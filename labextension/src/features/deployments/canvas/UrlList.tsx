/** Lists a deployment's URLs, on the canvas and in the sidebar. */

import type { JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { useEditor, useLive } from '../../../canvas/context.js';

/** A browser can open such a URL as it is. */
const WITHOUT_PARAMETERS = /^https?:\/\/[^/]+[^:*(]*$/;

export function UrlList({
  of
}: {
  readonly of: Pick<Rest.Deployment, 'urls' | 'url_notes'>;
}): JSX.Element | null {
  const { urls = [], url_notes: urlNotes = [] } = of;
  if (urls.length + urlNotes.length === 0) return null;
  return (
    <ul className="vgd-urls" aria-label="URLs" data-testid="urls">
      {urls.map(({ method, kind, url }) => (
        <li key={`${method || kind} ${url}`}>
          <b>{method || kind}</b>{' '}
          {method === 'GET' && WITHOUT_PARAMETERS.test(url) ? (
            <a href={url} target="_blank" rel="noopener noreferrer">
              {url}
            </a>
          ) : (
            <span>{url}</span>
          )}
        </li>
      ))}
      {urlNotes.map(note => (
        <li key={note} className="vgd-urls-note">
          {note}
        </li>
      ))}
    </ul>
  );
}

export function UrlBar(): JSX.Element {
  const { live } = useEditor();
  return <UrlList of={useLive(live, store => store.state(), 'state').raw ?? {}} />;
}
