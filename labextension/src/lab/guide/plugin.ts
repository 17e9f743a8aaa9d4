/** The JupyterLab plugin that opens the guide from the launcher, Help menu and command palette. */

import type { JupyterFrontEnd, JupyterFrontEndPlugin } from '@jupyterlab/application';
import { ICommandPalette, Notification } from '@jupyterlab/apputils';
import { PathExt } from '@jupyterlab/coreutils';
import { ILauncher } from '@jupyterlab/launcher';
import type { Contents } from '@jupyterlab/services';
import { LabIcon } from '@jupyterlab/ui-components';
import { isObject, textOf } from '../../model/entry.js';
import { reasonOf } from '../../model/reason.js';
import { Api } from '../api.js';
import { CATEGORY, LAUNCHER_SECTION, NO_ARGUMENTS } from '../commands.js';
import { guideFolder } from '../migrations/guideFolder.js';

/** The folder of the user's copy, whose notebooks are meant to be run and edited. */
const FOLDER = 'vgd-guide';

const SHOW_FOLDER = 'filebrowser:go-to-path';

const FIRST = {
  command: 'vgd:open-guide',
  label: 'VisualGridDev Guide',
  file: '1_start/1_first_flow.ipynb'
};

const CHAPTERS = [
  FIRST,
  { command: 'vgd:open-hub-guide', label: 'Running a Hub', file: '5_administration/1_hub.ipynb' },
  {
    command: 'vgd:open-administrators-guide',
    label: 'Administrator Guide',
    file: '5_administration/3_go_live.ipynb'
  }
];

const guideIcon = new LabIcon({
  name: 'visualgriddev:guide',
  svgstr: `<svg xmlns="http://www.w3.org/2000/svg" width="16" height="16" viewBox="0 0 24 24">
  <path class="jp-icon3" fill="#616161"
    d="M2 4.5c3-1.2 6.3-1 9.2 1v15c-2.9-2-6.2-2.2-9.2-1zM22 4.5c-3-1.2-6.3-1-9.2 1v15c2.9-2 6.2-2.2 9.2-1z"/>
</svg>`
});

export const guidePlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:guide',
  description: 'Opens the guide notebooks included in the package.',
  autoStart: true,
  optional: [ICommandPalette, ILauncher],
  activate: (app: JupyterFrontEnd, palette: ICommandPalette | null, launcher: ILauncher | null) => {
    const { contents, serverSettings } = app.serviceManager;
    for (const { command, label, file } of CHAPTERS) {
      app.commands.addCommand(command, {
        label: args => (args['isLauncher'] === true ? 'Guide' : label),
        caption: 'Open your own copy of the guide, which you can run and edit',
        icon: args => (args['isLauncher'] === true ? guideIcon : undefined),
        describedBy: { args: NO_ARGUMENTS },
        execute: async () => {
          try {
            const folder = await bringGuide(new Api(serverSettings), contents);
            const path = PathExt.join(folder, file);
            // the folder shows the order of the notebooks, and the files that they write
            if (app.commands.hasCommand(SHOW_FOLDER)) {
              await app.commands.execute(SHOW_FOLDER, { path: `/${PathExt.dirname(path)}` });
            }
            await app.commands.execute('docmanager:open', { path });
          } catch (error) {
            Notification.error(`Could not open the guide: ${reasonOf(error)}`);
          }
        }
      });
      palette?.addItem({ command, category: CATEGORY });
    }
    launcher?.add({
      command: FIRST.command,
      args: { isLauncher: true },
      ...LAUNCHER_SECTION,
      rank: 100
    });
  }
};

/** Return the folder of the guide. Files that are missing there are added; none is replaced. */
async function bringGuide(api: Api, contents: Contents.IManager): Promise<string> {
  const atTop = await pathsIn(contents, '');
  const rootIsGuide = CHAPTERS.every(({ file }) => atTop.includes(PathExt.dirname(file)));
  if (rootIsGuide) return '';
  const folder = await guideFolder(FOLDER, atTop, () => pathsIn(contents, FOLDER));
  const answer = await api.request('GET', ['guide']);
  const files = isObject(answer) && isObject(answer['files']) ? answer['files'] : {};
  const inFolder = (name: string): string => PathExt.join(folder, name);
  const folders = new Set(Object.keys(files).map(name => PathExt.dirname(inFolder(name))));
  const present = new Set<string>();
  for (const path of [...folders].toSorted()) {
    // one at a time, because the server creates a folder only if its parent exists
    await contents.save(path, { type: 'directory' });
    for (const file of await pathsIn(contents, path)) present.add(file);
  }
  await Promise.all(
    Object.entries(files)
      .filter(([name]) => !present.has(inFolder(name)))
      .map(([name, content]) =>
        contents.save(inFolder(name), { type: 'file', format: 'base64', content: textOf(content) })
      )
  );
  return folder;
}

async function pathsIn(contents: Contents.IManager, folder: string): Promise<string[]> {
  const items: unknown = (await contents.get(folder)).content;
  return Array.isArray(items) ? items.filter(isObject).map(item => textOf(item['path'])) : [];
}
