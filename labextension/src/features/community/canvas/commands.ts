/** Commands for community nodes: the palette manager, and the dashboards of a flow. */

import { pagesOf, type FlowPage } from '../model/community.js';
import { isObject, textOf } from '../../../model/entry.js';
import { reasonOf } from '../../../model/reason.js';
import type { EditorCommand, Scope } from '../../../canvas/commands/command.js';
import { OPENING_PAGE, type PageRequest } from './events.js';
import { openPackages } from './PackagesDialog.js';

export const COMMUNITY: readonly EditorCommand[] = [
  {
    id: 'manage-palette',
    label: 'Community nodes…',
    group: 'Flow',
    icon: 'package',
    menus: ['toolbar'],
    offered: ({ host }) => host.readOnly === undefined,
    run: ({ ui }) => {
      openPackages(ui);
    }
  },
  {
    id: 'open-dashboard',
    label: 'Open dashboard',
    group: 'Run',
    icon: 'gauge',
    button: { text: 'Dashboard' },
    menus: ['toolbar'],
    offered: ({ host, snapshot }) =>
      host.capabilities.inspect === true && pagesOf(snapshot.entries).length > 0,
    enabled: ({ live }) => live.state().running,
    run: scope => {
      for (const page of pagesOf(scope.snapshot.entries)) void openPage(scope, page);
    }
  }
];

async function openPage({ host, live }: Scope, { title, path, node }: FlowPage): Promise<void> {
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
