/** Lists and loads the revisions of a flow file and its deployment, and saves new ones (REST). */

import { isObject, type Entry } from '../model/entry.js';
import { checkEntries } from '../model/parse.js';
import { newestFirst, parseRevisions, type History } from '../model/revisions/history.js';
import type { Api } from './api.js';

export class ServerHistory implements History {
  /**
   * @param path Path of the file, as the contents manager knows it.
   * @param deployment Name of its deployment.
   */
  constructor(
    private readonly api: Api,
    private readonly path: () => string,
    private readonly deployment: () => string
  ) {}

  async list(): Promise<ReturnType<typeof newestFirst>> {
    const revisions = await this.api.request('GET', ['flow-revisions'], undefined, this.query());
    return newestFirst([...parseRevisions(revisions, 'kept'), ...(await this.deployed())]);
  }

  async entries({ kind, number }: { kind: string; number: number }): Promise<readonly Entry[]> {
    const response =
      kind === 'deployed'
        ? await this.api.request('GET', [...this.deploymentPath(), String(number)])
        : await this.api.request(
            'GET',
            ['flow-revisions', String(number)],
            undefined,
            this.query()
          );
    return checkEntries(isObject(response) ? response['flow'] : response);
  }

  async commit(message: string, flow: readonly Entry[]): Promise<void> {
    await this.api.request('POST', ['flow-revisions'], { path: this.path(), message, flow });
  }

  /** Moves the revisions after the file is renamed. */
  async moved(from: string): Promise<void> {
    await this.api.request('POST', ['flow-revisions', 'move'], { path: from, to: this.path() });
  }

  private query(): Record<string, string> {
    return { path: this.path() };
  }

  private deploymentPath(): string[] {
    return ['deployments', this.deployment(), 'revisions'];
  }

  /** Lists deployments first, because the browser would log a 404 for a missing one. */
  private async deployed(): Promise<ReturnType<typeof newestFirst>> {
    const all = await this.api.request('GET', ['deployments']);
    const list: unknown = isObject(all) ? all['deployments'] : null;
    const names = Array.isArray(list) ? list.filter(isObject).map(({ name }) => name) : [];
    if (!names.includes(this.deployment())) return [];
    return parseRevisions(await this.api.request('GET', this.deploymentPath()), 'deployed');
  }
}
