/** The client for the server extension's REST API, `/vgd/api`. Callers validate the responses. */

import { URLExt } from '@jupyterlab/coreutils';
import { ServerConnection } from '@jupyterlab/services';
import { isObject, textOf } from '../model/entry.js';
import { parseExact, stringifyExact } from '../model/exactJson.js';
import { reasonOf } from '../model/reason.js';

/** The server refused, or did not answer (status 0). */
export class ApiError extends Error {
  override readonly name = 'ApiError';

  constructor(
    message: string,
    readonly status: number,
    readonly problems: unknown
  ) {
    super(message);
  }
}

/** An array repeats its parameter once per value. */
export type Query = Readonly<Record<string, string | readonly string[]>>;

export class Api {
  /** @param space A hub space other than the user's own. */
  constructor(
    private readonly settings: ServerConnection.ISettings,
    readonly space = ''
  ) {}

  /** Returns a client for another space of the hub; an empty name means the user's own. */
  inSpace(space: string): Api {
    return new Api(this.settings, space);
  }

  /** In jobs and runs, integers beyond 2^53 are bigints. */
  async request(
    method: string,
    path: readonly string[],
    body?: unknown,
    query: Query = {}
  ): Promise<unknown> {
    // a run's history is for a canvas, whose flow holds no bigints
    const isExact = (path[0] === 'jobs' || path[0] === 'runs') && path[4] !== 'history';
    return readJson(await this.send(method, path, body, query), isExact ? parseExact : JSON.parse);
  }

  /** Fetches a non-JSON resource, which the browser may cache. */
  async file(path: readonly string[]): Promise<Blob> {
    return (await this.send('GET', path, undefined, {}, { cache: 'default' })).blob();
  }

  private async send(
    method: string,
    path: readonly string[],
    body: unknown,
    query: Query,
    options: RequestInit = {}
  ): Promise<Response> {
    const place = URLExt.join(this.settings.baseUrl, 'vgd', 'api', ...path.map(encodeURIComponent));
    const pairs = Object.entries({ ...query, ...this.spaceQuery() }).flatMap(([name, values]) =>
      [values].flat().map(value => [name, value])
    );
    const url = pairs.length > 0 ? `${place}?${new URLSearchParams(pairs).toString()}` : place;
    const init: RequestInit = { ...options, method };
    if (body !== undefined) {
      init.body = stringifyExact(body);
      init.headers = { 'Content-Type': 'application/json' };
    }
    let response: Response;
    try {
      response = await ServerConnection.makeRequest(url, init, this.settings);
    } catch (error) {
      const reason = reasonOf(error);
      throw new ApiError(`The server is not responding (${reason}). Is it running?`, 0, null);
    }
    const isPage = () => response.headers.get('Content-Type')?.includes('text/html');
    if (response.redirected && (method !== 'GET' || isPage())) {
      const target = response.url.split('?')[0] ?? '';
      throw new ApiError(
        `The server redirected to ${target}. Reload the page to log in.`,
        401,
        null
      );
    }
    if (response.ok) return response;
    const data = await readJson(response);
    const message = isObject(data) ? textOf(data['message']) : '';
    throw new ApiError(
      message || `The server returned ${response.status} ${response.statusText}.`,
      response.status,
      isObject(data) ? data['problems'] : null
    );
  }

  /** Returns the URL of an API path. An absolute URL is returned unchanged. */
  address(path: string): string {
    const { baseUrl } = this.settings;
    return /^https?:/.test(path) ? path : URLExt.join(baseUrl, 'vgd', 'api', path);
  }

  socket(path: readonly string[], options: Readonly<Record<string, string>> = {}): WebSocket {
    const { wsUrl, appendToken, token, WebSocket: Socket } = this.settings;
    const url = URLExt.join(wsUrl, 'vgd', 'api', ...path.map(encodeURIComponent));
    const query = appendToken && token ? { token } : forgeryToken();
    return new Socket(
      url + URLExt.objectToQueryString({ ...options, ...query, ...this.spaceQuery() })
    );
  }

  private spaceQuery(): Record<string, string> {
    return this.space ? { in_space: this.space } : {};
  }
}

/**
 * The XSRF token as a query parameter, the equivalent of a POST request's header. If several
 * cookies have this name, the server uses the last one.
 */
function forgeryToken(): Record<string, string> {
  const shown = document.cookie.split('; ').findLast(each => each.startsWith('_xsrf='));
  return shown === undefined ? {} : { _xsrf: shown.slice('_xsrf='.length) };
}

async function readJson(
  response: Response,
  parse: (text: string) => unknown = JSON.parse
): Promise<unknown> {
  try {
    return parse(await response.text());
  } catch {
    return null;
  }
}
