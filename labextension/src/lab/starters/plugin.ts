/** The JupyterLab plugin that creates flows and notebooks from starters and flow files. */

import type { JupyterFrontEnd, JupyterFrontEndPlugin } from '@jupyterlab/application';
import { ICommandPalette, Notification } from '@jupyterlab/apputils';
import { PathExt } from '@jupyterlab/coreutils';
import { ILauncher } from '@jupyterlab/launcher';
import { LabIcon } from '@jupyterlab/ui-components';
import { iconPath } from '../../canvas/icons.js';
import { textOf } from '../../model/entry.js';
import { Api } from '../api.js';
import { CATEGORY, EMPTY_FLOW, LAUNCHER_SECTION } from '../commands.js';
import { FlowDocument } from '../flowDocument.js';
import { addOpenAsNotebook, openNotebook } from './notebooks.js';
import { listStarters, needsOf, unpack, unusedName, type Starter } from './starters.js';

export const startersPlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:starters',
  description: 'Adds starter flows to the launcher.',
  autoStart: true,
  optional: [ILauncher, ICommandPalette],
  activate: (app: JupyterFrontEnd, launcher: ILauncher | null, palette: ICommandPalette | null) => {
    const api = new Api(app.serviceManager.serverSettings);
    addOpenAsNotebook(app, api, palette);
    listStarters(api).then(
      starters => {
        for (const [rank, starter] of starters.entries()) {
          const command = addCommand(app, api, starter);
          launcher?.add({
            command,
            args: { asNotebook: true },
            ...LAUNCHER_SECTION,
            rank: rank + 1
          });
          palette?.addItem({ command, category: CATEGORY, args: { isPalette: true } });
        }
      },
      () => undefined // starters need the server extension
    );
  }
};

function addCommand(app: JupyterFrontEnd, api: Api, starter: Starter): string {
  const { name, title, summary } = starter;
  const command = `vgd:start-${name}`;
  app.commands.addCommand(command, {
    label: args => (args['isPalette'] === true ? `New Starter: ${title}` : title),
    caption: `${summary} ${needsOf(starter)}`.trim(),
    icon: new LabIcon({
      name: `visualgriddev:starter-${name}`,
      svgstr: `<svg xmlns="http://www.w3.org/2000/svg" width="16" viewBox="0 0 24 24">
        <path class="jp-icon-brand1" d="${iconPath(starter.icon)}" style="fill: none"
          stroke="#1976d2" stroke-width="1.5" stroke-linecap="round" stroke-linejoin="round"/></svg>`
    }),
    describedBy: {
      args: {
        type: 'object',
        properties: {
          cwd: { type: 'string', description: 'Folder for the new file' },
          asNotebook: { type: 'boolean', description: 'Create a notebook instead of a flow file' }
        }
      }
    },
    execute: async args => {
      const { contents } = app.serviceManager;
      const folder = textOf(args['cwd']);
      if (args['asNotebook'] === true) {
        if (starter.install) Notification.warning(needsOf(starter), { autoClose: false });
        const flow = await unpack(api, contents, name, folder);
        return openNotebook(app, api, { folder, name, flow, starter: true });
      }
      const path = PathExt.join(folder, await unusedName(contents, folder, name, '.flow.json'));
      await contents.save(path, { type: 'file', format: 'text', content: EMPTY_FLOW });
      const opened: unknown = await app.commands.execute('docmanager:open', { path });
      if (opened instanceof FlowDocument) opened.content.starter = name;
      return opened;
    }
  });
  return command;
}
