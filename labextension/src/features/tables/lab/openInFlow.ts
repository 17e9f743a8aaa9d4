/** Adds the file browser's commands that open a table file, or each one of a folder, in a flow. */

import type { JupyterFrontEnd, JupyterFrontEndPlugin } from '@jupyterlab/application';
import { Notification } from '@jupyterlab/apputils';
import { PathExt } from '@jupyterlab/coreutils';
import { Api } from '../../../lab/api.js';
import { flowIcon } from '../../../lab/icon.js';
import { allSelectedInBrowser } from '../../../lab/selectedFile.js';
import { openFlowNotebook } from '../../../lab/starters/notebooks.js';
import { reasonOf } from '../../../model/reason.js';
import { tableFileStem } from '../model/fileFormats.js';

const OPEN_IN_FLOW = 'vgd:open-in-flow';
const FOR_EACH_FILE = 'vgd:for-each-file';

export const openInFlowPlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:open-in-flow',
  description: 'Opens a table file in a new flow notebook.',
  autoStart: true,
  activate: (app: JupyterFrontEnd) => {
    const api = new Api(app.serviceManager.serverSettings);
    const selected = (): string[] =>
      allSelectedInBrowser(app).map(path => app.serviceManager.contents.localPath(path));
    const selectedTables = (): string[] =>
      selected().filter(path => tableFileStem(PathExt.basename(path)));
    /** Creates a notebook beside a file or a folder. */
    const openBeside = async (path: string, stem: string, statements: string[]): Promise<void> => {
      try {
        await openFlowNotebook(app, api, PathExt.dirname(path), stem, statements);
      } catch (error) {
        Notification.error(reasonOf(error), { autoClose: false });
      }
    };
    app.commands.addCommand(OPEN_IN_FLOW, {
      label: 'Open in a Flow',
      caption: 'Create a notebook whose flow reads this file, and show its table',
      icon: flowIcon,
      describedBy: { args: { type: 'object', properties: {} } },
      isVisible: () => selectedTables().length > 0,
      execute: () => {
        const paths = selectedTables();
        const [first = ''] = paths;
        const reads = paths.map(path => `flow.read_table(${nameLiteral(path)})`);
        return openBeside(first, tableFileStem(PathExt.basename(first)), reads);
      }
    });
    app.commands.addCommand(FOR_EACH_FILE, {
      label: 'For Each File in a Flow',
      caption: 'Create a notebook whose flow runs the same steps for each table in this folder',
      icon: flowIcon,
      describedBy: { args: { type: 'object', properties: {} } },
      isVisible: () => selected().length === 1,
      execute: () => {
        const [folder = ''] = selected();
        const loop = `flow.for_each_file(${nameLiteral(folder)}).read_table().collect()`;
        return openBeside(folder, PathExt.basename(folder), [loop]);
      }
    });
  }
};

/** The name of a file or folder beside the notebook. A JSON string is also a Python string. */
function nameLiteral(path: string): string {
  const name = PathExt.basename(path);
  // the reader would expand a leading tilde, and strip a space or a quote
  return JSON.stringify(/^[~\s"]/.test(name) ? `./${name}` : name);
}
