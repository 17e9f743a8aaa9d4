/** The JupyterLab plugin that adds the starter flows to the launcher and the command palette. */

import type { JupyterFrontEnd, JupyterFrontEndPlugin } from '@jupyterlab/application';
import { ICommandPalette } from '@jupyterlab/apputils';
import { PathExt } from '@jupyterlab/coreutils';
import { ILauncher } from '@jupyterlab/launcher';
import { LabIcon } from '@jupyterlab/ui-components';
import { iconPath } from '../../canvas/icons.js';
import { textOf } from '../../model/entry.js';
import { Api } from '../api.js';
import { CATEGORY, EMPTY_FLOW, LAUNCHER_SECTION } from '../commands.js';
import { FlowDocument } from '../flowDocument.js';
import { listStarters, namesIn, needsOf, type Starter } from './starters.js';

export const startersPlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:starters',
  description: 'Adds starter flows to the launcher.',
  autoStart: true,
  optional: [ILauncher, ICommandPalette],
  activate: (app: JupyterFrontEnd, launcher: ILauncher | null, palette: ICommandPalette | null) => {
    listStarters(new Api(app.serviceManager.serverSettings)).then(
      starters => {
        for (const [rank, starter] of starters.entries()) {
          const command = addCommand(app, starter);
          launcher?.add({ command, ...LAUNCHER_SECTION, rank: rank + 1 });
          palette?.addItem({ command, category: CATEGORY, args: { isPalette: true } });
        }
      },
      () => undefined // starters need the server extension
    );
  }
};

function addCommand(app: JupyterFrontEnd, starter: Starter): string {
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
        properties: { cwd: { type: 'string', description: 'Folder for the new file' } }
      }
    },
    execute: async args => {
      const { contents } = app.serviceManager;
      const folder = textOf(args['cwd']);
      const taken = await namesIn(contents, folder);
      let file = `${name}.flow.json`;
      for (let number = 2; taken.has(file); number += 1) file = `${name}-${number}.flow.json`;
      const path = PathExt.join(folder, file);
      await contents.save(path, { type: 'file', format: 'text', content: EMPTY_FLOW });
      const opened: unknown = await app.commands.execute('docmanager:open', { path });
      if (opened instanceof FlowDocument) opened.content.starter = name;
      return opened;
    }
  });
  return command;
}
