/** The URLs at which a deployment answers, on the canvas and in the side bar. */

import type { JSX } from 'react';
import { urlsOf, type Urls } from '../model/urls.js';
import { useEditor, useLive } from '../../../canvas/context.js';

export function UrlList({ of }: { readonly of: Urls }): JSX.Element | null {
  const { urls = [], urlNotes = [] } = of;
  if (urls.length + urlNotes.length === 0) return null;
  return (
    <ul className="vgd-urls" aria-label="URLs" data-testid="urls">
      {urls.map(({ label, url, isLink }) => (
        <li key={`${label} ${url}`}>
          <b>{label}</b>{' '}
          {isLink ? (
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
  return <UrlList of={urlsOf(useLive(live, store => store.state(), 'state').raw ?? {})} />;
}
