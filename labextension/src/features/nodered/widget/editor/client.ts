/** The client for the admin API of `vgd serve`: login, token, requests and the WebSocket. */

import { AskError } from '../../../../canvas/requestClient.js';
import { isObject, textOf, type Json, type JsonObject } from '../../../../model/entry.js';

export const UNAUTHORIZED = 'unauthorized';

export class AdminClient {
  token = '';
  private readonly key: string;

  /** @param base The folder of the editor's files, directly below the admin root. */
  constructor(readonly base: URL) {
    this.key = `vgd-token:${base.pathname}`;
    try {
      this.token = localStorage.getItem(this.key) ?? '';
    } catch {
      // the browser stores nothing
    }
    const url = new URL(location.href);
    const token = url.searchParams.get('access_token');
    if (token === null) return;
    this.setToken(token);
    url.searchParams.delete('access_token');
    history.replaceState(null, '', url);
  }

  setToken(token: string): void {
    this.token = token;
    try {
      localStorage.setItem(this.key, token);
    } catch {
      // without storage, the login lasts until the page closes
    }
  }

  /** Sends a POST request, or a GET without a body. Rejects with an `AskError`. */
  async request(path: string, body?: JsonObject, headers: object = {}): Promise<Json> {
    const response = await fetch(new URL(path, this.base), {
      ...(body ? { method: 'POST', body: JSON.stringify(body) } : {}),
      headers: {
        'Content-Type': 'application/json',
        ...(this.token ? { Authorization: `Bearer ${this.token}` } : {}),
        ...headers
      }
    }).catch(() => {
      throw new AskError('Cannot reach the server. Try again when it is back.', 'Lost');
    });
    const answer = (await response.json().catch(() => null)) as Json;
    if (response.ok) return answer;
    if (response.status === 401) throw new AskError('Log in and try again.', UNAUTHORIZED);
    const {
      message,
      code,
      error,
      error_description: description
    } = isObject(answer) ? answer : ({} as JsonObject);
    if (error === 'invalid_grant') throw new AskError('Incorrect username or password.', error);
    const text = textOf(message ?? description) || `The request failed (HTTP ${response.status}).`;
    throw new AskError(text, textOf(code));
  }

  /** Whether users log in with a password; otherwise they need a token. */
  async hasUsers(): Promise<boolean> {
    const answer = await this.request('../auth/login');
    return isObject(answer) && answer['type'] === 'credentials';
  }

  async logIn(username: string, password: string): Promise<void> {
    const grant = { client_id: 'node-red-editor', grant_type: 'password', username, password };
    const answer = await this.request('../auth/token', grant);
    this.setToken(isObject(answer) ? textOf(answer['access_token']) : '');
  }

  async logOut(): Promise<void> {
    await this.request('../auth/revoke', { token: this.token });
    this.setToken('');
  }

  openSocket(): WebSocket {
    const socket = new WebSocket(new URL('live', this.base).href.replace(/^http/, 'ws'));
    socket.addEventListener('open', () => {
      socket.send(this.token);
    });
    return socket;
  }
}
