/**
 * The JupyterLab plugin that saves canvas changes in a notebook's metadata or cell code, and adds
 * and runs the new cells that a canvas requests.
 */

import type { JupyterFrontEnd, JupyterFrontEndPlugin } from '@jupyterlab/application';
import type { DocumentRegistry } from '@jupyterlab/docregistry';
import { NEW_CELL, type NewCellRequest } from '../../canvas/host.js';
import { CELL_EVENT, type CellRequest } from '../../canvas/changes/cell.js';
import { storeChanges } from './changes.js';
import { insertCell, writeSource, type NotebookPanel } from './cellWriter.js';

export const cellPlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:cell',
  description: 'Saves canvas changes in the notebook.',
  autoStart: true,
  activate: (app: JupyterFrontEnd) => {
    app.docRegistry.addWidgetExtension('Notebook', {
      createNew: (widget, context) => {
        storeChanges(context);
        const panel = widget as unknown as NotebookPanel;
        const closed = new AbortController();
        panel.node.addEventListener(
          CELL_EVENT,
          event => {
            const request = (event as CustomEvent<CellRequest>).detail;
            request.take(writeSource(panel, event.target as Element, request));
          },
          { signal: closed.signal }
        );
        panel.node.addEventListener(
          NEW_CELL,
          event => {
            event.preventDefault();
            const { code } = (event as CustomEvent<NewCellRequest>).detail;
            insertCell(panel, event.target as Element, code);
            void app.commands.execute('notebook:run-cell');
          },
          { signal: closed.signal }
        );
        widget.disposed.connect(() => {
          closed.abort();
        });
      }
    } satisfies DocumentRegistry.WidgetExtension);
  }
};
