/** The notebook toolbar's Watch pandas button, and the link between its canvas and the cells. */

import {
  ILabShell,
  type JupyterFrontEnd,
  type JupyterFrontEndPlugin
} from '@jupyterlab/application';
import { ICommandPalette, IThemeManager, showErrorMessage } from '@jupyterlab/apputils';
import type { NotebookPanel } from '@jupyterlab/notebook';
import { LabIcon } from '@jupyterlab/ui-components';
import { NotebookCode } from '../../../../lab/cell/notebookCode.js';
import { CATEGORY, NO_ARGUMENTS } from '../../../../lab/commands.js';
import { docks } from '../../../../lab/dock/docks.js';
import { placeBeside } from '../../../../lab/dock/placement.js';
import type { Services } from '../../../../lab/output/FlowOutput.js';
import { isNotebook, outputHostOf } from '../../../../lab/output/notebook.js';
import { reasonOf } from '../../../../model/reason.js';
import { CELLS_REQUEST, type CellsRequest } from '../../canvas/watching/cells.js';
import { WATCHED_TYPES } from '../../model/watched.js';
import { startWatching, stopWatching } from './kernel.js';
import { ModuleFiles } from './ModuleFiles.js';
import { WatchDock } from './WatchDock.js';
import { WatchedCode } from './WatchedCode.js';

const WATCH = 'vgd:watch-pandas';

const SVG = `<svg xmlns="http://www.w3.org/2000/svg" width="16" height="16" viewBox="0 0 24 24">
  <path class="jp-icon3" fill="#616161" fill-rule="evenodd"
    d="M1 12Q5 5 12 5t11 7q-4 7-11 7T1 12zm6.5 0a4.5 4.5 0 1 0 9 0 4.5 4.5 0 1 0-9 0z"/>
  <circle class="jp-icon3" fill="#616161" cx="12" cy="12" r="2.5"/>
</svg>`;

const watchIcon = new LabIcon({ name: 'visualgriddev:watch', svgstr: SVG });

export const watchPlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:watch',
  description: 'Draws the pandas code of a notebook as a flow.',
  autoStart: true,
  optional: [ICommandPalette, IThemeManager, ILabShell],
  activate: (
    app: JupyterFrontEnd,
    palette: ICommandPalette | null,
    themes: IThemeManager | null,
    shell: ILabShell | null
  ) => {
    const services: Services = {
      app,
      themes,
      palette: () => Promise.resolve(WATCHED_TYPES),
      canDock: () => shell?.mode === 'multiple-document'
    };
    const currentNotebook = (): NotebookPanel | undefined => {
      const { currentWidget } = app.shell;
      return isNotebook(currentWidget)
        ? currentWidget
        : [...docks].find(dock => dock === currentWidget)?.notebook;
    };
    const currentDock = (): WatchDock | undefined =>
      [...docks]
        .filter(dock => dock instanceof WatchDock)
        .find(dock => dock.notebook.context === currentNotebook()?.context);
    const notify = (): void => {
      app.commands.notifyCommandChanged(WATCH);
    };
    app.commands.addCommand(WATCH, {
      label: 'Watch pandas',
      caption: 'Watch pandas: draw this notebook’s code as a flow, with every row accounted for',
      icon: watchIcon,
      describedBy: { args: NO_ARGUMENTS },
      isEnabled: () => currentNotebook() !== undefined,
      isToggled: () => currentDock() !== undefined,
      execute: async () => {
        const [notebook, dock] = [currentNotebook(), currentDock()];
        if (dock) dock.close();
        if (dock || !notebook) return;
        const opened = new WatchDock(services, notebook);
        opened.title.icon = watchIcon;
        opened.disposed.connect(notify);
        notify();
        await watch(opened, services);
      }
    });
    app.shell.currentChanged?.connect(notify);
    palette?.addItem({ command: WATCH, category: CATEGORY });
    document.addEventListener(CELLS_REQUEST, event => {
      linkCells(app, event as CustomEvent<CellsRequest>);
    });
  }
};

/** Shows a dock, and watches its notebook's kernel for as long as the dock is open. */
async function watch(dock: WatchDock, services: Services): Promise<void> {
  const { sessionContext } = dock.notebook;
  const start = async (): Promise<void> => {
    const saved = await startWatching(sessionContext);
    if (!dock.isDisposed) dock.display(saved);
  };
  try {
    await sessionContext.ready;
    await start();
  } catch (error) {
    dock.dispose();
    await showErrorMessage('Could not watch pandas', reasonOf(error));
    return;
  }
  // the kernel may be gone, and then there is nothing to stop
  const stop = (): void => void stopWatching(sessionContext).catch(() => undefined);
  if (dock.isDisposed) {
    stop();
    return;
  }
  // This comes before the first cell of Restart and Run All, which waits for the connection.
  const onConnection = (_: unknown, status: string): void => {
    if (status === 'connected') void start().catch(() => undefined); // the last view stays
  };
  sessionContext.connectionStatusChanged.connect(onConnection, dock);
  dock.disposed.connect(stop);
  place(dock, services);
}

function place(dock: WatchDock, services: Services): void {
  const { shell } = services.app;
  if (services.canDock()) {
    placeBeside(services.app, dock);
    dock.bringToFront();
  } else {
    shell.add(dock, 'right');
    shell.activateById(dock.id);
  }
}

function linkCells(app: JupyterFrontEnd, event: CustomEvent<CellsRequest>): void {
  const canvas = event.target as Node;
  const dock = [...docks].find(({ node }) => node.contains(canvas));
  const host = dock?.notebook ?? outputHostOf(app.shell, canvas);
  const notebook = NotebookCode.of(host?.sessionContext.session?.id ?? '');
  if (!notebook) return;
  const modules = new ModuleFiles(app, notebook.panel);
  event.detail.cells = new WatchedCode(notebook, event.detail, modules);
}
