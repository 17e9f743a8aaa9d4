/** Opens a page that the running flow serves, such as a live report or a dashboard. */

import { isObject, textOf, type JsonObject } from '../model/entry.js';
import { reasonOf } from '../model/reason.js';
import type { Scope } from './commands/command.js';

/** Requests a tab for a flow's page. The listener that handles it cancels the event. */
export const OPENING_PAGE = 'vgd-opening-page';

export interface PageRequest {
  readonly title: string;
  /** The body of the request `POST /pages`. */
  readonly page: JsonObject;
  readonly onError: (error: unknown) => void;
}

export async function openPage(
  { host, live }: Scope,
  { title, path, node }: Readonly<Record<'title' | 'path' | 'node', string>>
): Promise<void> {
  const onError = (error: unknown): void => {
    live.say('error', `Could not open “${title}”: ${reasonOf(error)}`);
  };
  try {
    const port = await host.ask('run.http', { node });
    const isDeployed = live.state().where === 'deployment';
    const of = isDeployed ? { deployment: await host.ask('hosting.name'), node } : { kernel: port };
    const detail: PageRequest = { title, page: { ...of, path }, onError };
    const isLeft = window.dispatchEvent(
      new CustomEvent(OPENING_PAGE, { detail, cancelable: true })
    );
    if (isLeft && isObject(port)) {
      // outside JupyterLab there is no proxy, so link to the flow's port
      const root = textOf(port['root']).replaceAll(/^\/*|\/+$/g, '');
      const address = `http://localhost:${Number(port['port'])}${root && '/'}${root}${path}/`;
      const run = (): void => void window.open(address, '_blank', 'noopener');
      live.say('info', `“${title}” is available on ${textOf(port['machine'])} at ${address}`, {
        label: 'Open',
        run
      });
    }
  } catch (error) {
    onError(error);
  }
}
