/** The starter flows of the server (`services/starters`), and the files that they need. */

import { PathExt } from '@jupyterlab/coreutils';
import type { Contents } from '@jupyterlab/services';
import type { Panel } from '../../canvas/ui.js';
import { isObject, objectsOf, textOf, type Entry } from '../../model/entry.js';
import { parseEntries } from '../../model/parse.js';
import type { Api } from '../api.js';

export interface Starter {
  readonly name: string;
  readonly title: string;
  readonly summary: string;
  readonly icon: string;
  /** Opens with the flow; empty: none does. */
  readonly panel: Panel;
  /** What it needs beside libraries. */
  readonly needs: string;
  /** The command that installs what it lacks here. */
  readonly install: string;
}

export async function listStarters(api: Api): Promise<Starter[]> {
  const answer = await api.request('GET', ['starters']);
  return objectsOf(isObject(answer) ? answer['starters'] : []) as unknown as Starter[];
}

/** What a person should know before choosing it. */
export function needsOf({ needs, install }: Starter): string {
  return install ? `First run ${install}. ${needs}` : needs;
}

/** Writes its files into a folder and returns its flow. A file that is there stays as it is. */
export async function unpack(
  api: Api,
  contents: Contents.IManager,
  name: string,
  folder: string
): Promise<Entry[]> {
  const answer = await api.request('GET', ['starters', name]);
  const { flow, files } = isObject(answer) ? answer : {};
  for (const [path, text] of Object.entries(isObject(files) ? files : {})) {
    const steps = path.split('/');
    let parent = folder;
    for (const [depth, step] of steps.entries()) {
      const isThere = (await namesIn(contents, parent)).has(step);
      parent = PathExt.join(parent, step);
      if (isThere) continue;
      await contents.save(
        parent,
        depth < steps.length - 1
          ? { type: 'directory' }
          : { type: 'file', format: 'text', content: textOf(text) }
      );
    }
  }
  return [...parseEntries(JSON.stringify(flow))];
}

export async function namesIn(contents: Contents.IManager, folder: string): Promise<Set<string>> {
  const listing = await contents.get(folder, { content: true });
  return new Set(objectsOf(listing.content).map(item => textOf(item['name'])));
}
