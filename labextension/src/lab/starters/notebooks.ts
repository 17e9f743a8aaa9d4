/** Opens a flow as a new notebook, whose code builds it. */

import type { JupyterFrontEnd } from '@jupyterlab/application';
import { Notification, type ICommandPalette, type ISessionContext } from '@jupyterlab/apputils';
import { PathExt } from '@jupyterlab/coreutils';
import { DocumentWidget } from '@jupyterlab/docregistry';
import type * as Rest from '../../generated/rest.js';
import { reasonOf } from '../../model/reason.js';
import type { Api } from '../api.js';
import { CATEGORY } from '../commands.js';
import { FlowDocument } from '../flowDocument.js';
import { selectedInBrowser } from '../selectedFile.js';
import { unusedName } from './starters.js';

const OPEN_AS_NOTEBOOK = 'vgd:open-as-notebook';

export interface NewNotebook {
  readonly folder: string;
  readonly name: string;
  readonly flow: readonly unknown[];
  /** Turns its notes into text, and adds a cell that runs it. */
  readonly starter: boolean;
}

/** Writes and opens the notebook, and runs its cells, which shows the canvas. */
export async function openNotebook(
  app: JupyterFrontEnd,
  api: Api,
  { folder, ...body }: NewNotebook
): Promise<unknown> {
  const { contents } = app.serviceManager;
  const answer = await api.request('POST', ['flows', 'notebook'], body);
  const content = (answer as Rest.Responses['flowAsNotebook']).notebook;
  const path = PathExt.join(folder, await unusedName(contents, folder, body.name, '.ipynb'));
  await contents.save(path, { type: 'notebook', format: 'json', content });
  const opened: unknown = await app.commands.execute('docmanager:open', { path });
  if (!(opened instanceof DocumentWidget)) return opened; // Notebook 7 opens another page
  const session: ISessionContext = opened.context.sessionContext;
  await Promise.all([opened.context.ready, session.ready]);
  if (app.shell.currentWidget === opened) await app.commands.execute('notebook:run-all-cells');
  return opened;
}

/** Adds the command for the file browser, a flow's tab and the command palette. */
export function addOpenAsNotebook(
  app: JupyterFrontEnd,
  api: Api,
  palette: ICommandPalette | null
): void {
  const pathAt = (from: unknown): string => {
    if (from === 'browser') return selectedInBrowser(app);
    const tab = () => app.contextMenuHitTest(node => 'id' in node.dataset)?.dataset['id'];
    const id = from === 'tab' ? tab() : app.shell.currentWidget?.id;
    return documents(app).find(each => each.id === id)?.context.path ?? '';
  };
  const open = async (path: string): Promise<void> => {
    const context = documents(app).find(each => each.context.path === path)?.context;
    if (context?.model.dirty) await context.save();
    const local = app.serviceManager.contents.localPath(path);
    const { flow } = (await api.request('GET', [
      'flows',
      ...local.split('/')
    ])) as Rest.Responses['getFlow'];
    const name = PathExt.basename(local).replace(/(\.flow)?\.json$/, '');
    await openNotebook(app, api, { folder: PathExt.dirname(local), name, flow, starter: false });
  };
  app.commands.addCommand(OPEN_AS_NOTEBOOK, {
    label: 'Open Flow as Notebook',
    caption: 'Create a notebook whose code builds this flow',
    describedBy: {
      args: {
        type: 'object',
        properties: {
          from: { enum: ['browser', 'tab'], description: 'The context menu that has the command' }
        }
      }
    },
    isVisible: args => args['from'] !== 'tab' || pathAt('tab') !== '',
    isEnabled: args => pathAt(args['from']) !== '',
    execute: args =>
      open(pathAt(args['from'])).catch((error: unknown) => {
        Notification.error(reasonOf(error), { autoClose: false });
      })
  });
  palette?.addItem({ command: OPEN_AS_NOTEBOOK, category: CATEGORY });
}

function documents(app: JupyterFrontEnd): FlowDocument[] {
  return [...app.shell.widgets('main')].filter(each => each instanceof FlowDocument);
}
