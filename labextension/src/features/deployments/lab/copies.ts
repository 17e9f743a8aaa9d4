/** Answers the `copies.*` requests of a flow file's canvas from the server. */

import type * as Rest from '../../../generated/rest.js';
import { ApiError, type Api } from '../../../lab/api.js';
import { isObject, type Entry, type JsonObject } from '../../../model/entry.js';
import { checkEntries } from '../../../model/parse.js';
import { differences } from '../../../model/revisions/difference.js';
import { comparable, type Copy } from '../model/copies.js';

/** Starts a job, unless the user first has to confirm that it may double rows. */
export async function runJob(api: Api, id: string, action: string): Promise<JsonObject> {
  if (action === 'Run now') {
    const answer = await api.request('GET', ['jobs', id, 'retry-check']);
    const text = (answer as Rest.Responses['checkRetry']).warnings.join(' ');
    if (text) return { text, confirmation: 'Run anyway' };
  }
  try {
    await api.request('POST', ['jobs', id, 'runs'], { append_again: action === 'Append again' });
  } catch (error) {
    if (!(error instanceof ApiError && error.status === 409)) throw error;
    return { text: error.message, confirmation: 'Append again' };
  }
  return { text: 'Started the job. The Jobs panel shows its run.' };
}

export class FileCopies {
  /**
   * @param api The space of the file's deployment.
   * @param name The name of that deployment.
   */
  constructor(
    private readonly api: Api,
    private readonly path: string,
    private readonly name: string,
    private readonly flow: readonly Entry[]
  ) {}

  async deployments(): Promise<Copy[]> {
    const rows = (await this.statuses()).map(async ({ name, revision, desired }) => {
      const { saved, current } = await this.compareRevision(name, revision);
      return {
        kind: 'deployment' as const,
        id: name,
        name,
        about: `revision ${revision}`,
        isCurrent: differences(saved, current).length === 0,
        isStopped: desired !== 'running'
      };
    });
    return await Promise.all(rows);
  }

  async jobs(api: Api, mayRun: boolean): Promise<Copy[]> {
    const { jobs } = (await api.request('GET', ['jobs'])) as Rest.Responses['listJobs'];
    return jobs
      .filter(({ target }) => target === this.path)
      .map(({ id, name, paused }) => ({
        kind: 'job',
        id,
        name,
        about: paused ? 'paused' : '',
        isCurrent: null,
        isStopped: false,
        actions: mayRun ? ['Run now'] : []
      }));
  }

  async compare(name: string): Promise<{ saved: Entry[]; current: Entry[] }> {
    const { revision } = (await this.api.request('GET', ['deployments', name])) as Rest.Deployment;
    return await this.compareRevision(name, revision);
  }

  private async compareRevision(name: string, number: number): ReturnType<FileCopies['compare']> {
    const answer = await this.api.request('GET', ['deployments', name, 'revisions', `${number}`]);
    return comparable(checkEntries(isObject(answer) ? answer['flow'] : null), this.flow);
  }

  /** The file's deployments, except its stages (`NAME.STAGE`), which are updated by promotion. */
  private async statuses(): Promise<Rest.Deployment[]> {
    const answer = await this.api.request('GET', ['deployments']);
    const { deployments } = answer as Rest.Responses['listDeployments'];
    return deployments.filter(
      ({ name, source }) =>
        (source ? source === this.path : name === this.name) &&
        !deployments.some(other => name.startsWith(`${other.name}.`))
    );
  }
}
