/**
 * The JupyterLab plugin that lets canvases edit a notebook's cells and metadata, and adds and runs
 * the new cells that a canvas requests.
 */

import type { JupyterFrontEnd, JupyterFrontEndPlugin } from '@jupyterlab/application';
import type { DocumentRegistry } from '@jupyterlab/docregistry';
import { NEW_CELL, type NewCellRequest } from '../../canvas/host.js';
import { WRITER_REQUEST, type WriterRequest } from '../../widget/session.js';
import { isNotebook } from '../output/notebook.js';
import { saveFilesOf } from '../saving.js';
import { storeChanges } from './changes.js';
import { insertCell } from './cellWriter.js';
import { FlowCode } from './flowCode.js';
import { NotebookCode } from './notebookCode.js';

export const cellPlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:cell',
  description: 'Writes canvas edits into the notebook.',
  autoStart: true,
  activate: (app: JupyterFrontEnd) => {
    document.addEventListener(WRITER_REQUEST, event => {
      const request = (event as CustomEvent<WriterRequest>).detail;
      request.writer = new FlowCode(request, flow => saveFilesOf(app, flow));
    });
    app.docRegistry.addWidgetExtension('Notebook', {
      createNew: (panel, context) => {
        storeChanges(context);
        if (!isNotebook(panel)) return;
        const closed = new AbortController();
        new NotebookCode(app, panel).connect(closed.signal);
        panel.node.addEventListener(
          NEW_CELL,
          event => {
            event.preventDefault();
            const { code } = (event as CustomEvent<NewCellRequest>).detail;
            const cell = panel.content.widgets.find(({ node }) =>
              node.contains(event.target as Node)
            );
            insertCell(panel, cell, code);
            void app.commands.execute('notebook:run-cell');
          },
          { signal: closed.signal }
        );
        panel.disposed.connect(() => {
          closed.abort();
        });
      }
    } satisfies DocumentRegistry.WidgetExtension);
  }
};
