/** Where a deployment answers HTTP (`openapi.yaml`: Deployment, `urls` and `url_notes`). */

import { objectsOf, textOf } from '../../../model/entry.js';

export interface FlowUrl {
  /** The method, or the kind of a route that has none, such as `websocket`. */
  readonly label: string;
  readonly url: string;
  /** A browser can open it as it is. */
  readonly isLink: boolean;
}

export interface Urls {
  readonly urls?: readonly FlowUrl[];
  /** Why a URL has another port or path than usual. */
  readonly urlNotes?: readonly string[];
}

export function urlsOf(data: Readonly<Record<string, unknown>>): Urls {
  const urls = objectsOf(data['urls']).map(item => {
    const [method, url] = [textOf(item['method']), textOf(item['url'])];
    const isLink = method === 'GET' && /^https?:\/\/[^/]+[^:*(]*$/.test(url);
    return { label: method || textOf(item['kind']), url, isLink };
  });
  const notes: unknown = data['url_notes'];
  const urlNotes = Array.isArray(notes) ? notes.map(note => textOf(note)) : [];
  return urls.length + urlNotes.length > 0 ? { urls, urlNotes } : {};
}
