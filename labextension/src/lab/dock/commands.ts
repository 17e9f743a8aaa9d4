/**
 * Adds the command that docks a cell's canvas to the right of its notebook, also after a reload and
 * when the notebook is opened again.
 */

import type { ILayoutRestorer } from '@jupyterlab/application';
import { WidgetTracker } from '@jupyterlab/apputils';
import type { DocumentRegistry } from '@jupyterlab/docregistry';
import type { NotebookPanel } from '@jupyterlab/notebook';
import { MessageLoop, type IMessageHandler, type Message } from '@lumino/messaging';
import { textOf } from '../../model/entry.js';
import { NO_ARGUMENTS } from '../commands.js';
import type { Services } from '../output/FlowOutput.js';
import { isNotebook } from '../output/notebook.js';
import { SaveQueue } from '../output/saveQueue.js';
import { DockedCanvas } from './DockedCanvas.js';
import { DOCK_CANVAS, dockOf, docks, type Dock } from './docks.js';
import { rememberDocks, rememberedDocks, rememberTable } from './memory.js';
import { keepColumns, placeBeside } from './placement.js';

const SAVE_NOTEBOOK = 'vgd:save-docked-notebook';

/** The class of the page's body while the active tab is a docked canvas. */
const IN_DOCK = 'vgd-in-dock';

function remember(notebook: NotebookPanel): void {
  const own = [...docks].filter(dock => dock.notebook === notebook);
  rememberDocks(
    notebook.context.path,
    own.map(({ address }) => address)
  );
}

/** The notebooks that were just asked to close. A canvas that closes with them stays docked. */
const closing = new WeakSet<IMessageHandler>();

function noteClosing(notebook: IMessageHandler, { type }: Message): boolean {
  if (type === 'close-request') {
    closing.add(notebook);
    setTimeout(() => closing.delete(notebook));
  }
  return true; // passes the message on
}

export function addDocking(services: Services, restorer: ILayoutRestorer | null): void {
  const { app } = services;
  const tracker = new WidgetTracker<DockedCanvas>({ namespace: 'vgd-dock' });

  /** Prefers the active view of a notebook, and opens one if there is none. */
  const notebookAt = async (path: string): Promise<unknown> => {
    const widgets = [app.shell.currentWidget, ...app.shell.widgets('main')];
    const view = widgets.filter(isNotebook).find(({ context }) => context.path === path);
    return (
      view ??
      ((await app.commands.execute('docmanager:open', { path, factory: 'Notebook' })) as unknown)
    );
  };

  app.commands.addCommand(DOCK_CANVAS, {
    label: 'Dock Canvas Beside Notebook',
    describedBy: {
      args: {
        type: 'object',
        properties: {
          path: { type: 'string', description: 'The path of the notebook' },
          cell: { type: 'string', description: 'The ID of the cell that shows the flow' },
          title: { type: 'string', description: 'The name of the flow' },
          selectsLast: { type: 'boolean', description: 'Show the table of its last node' }
        }
      }
    },
    execute: async args => {
      if (!services.canDock()) return null;
      const notebook = await notebookAt(textOf(args['path']));
      if (!isNotebook(notebook)) return null;
      const address = { cell: textOf(args['cell']), title: textOf(args['title']) };
      const existing = dockOf(notebook, address);
      if (existing) return existing;
      const selectsLast = args['selectsLast'] === true;
      if (selectsLast) rememberTable(notebook.context.path, undefined); // of an earlier file
      const dock = new DockedCanvas(services, notebook, address, selectsLast);
      await tracker.add(dock);
      placeBeside(app, dock);
      if (notebook.isVisible) dock.bringToFront();
      const save = (): void => {
        if (dock.isDisposed) return; // its title changes as it closes with its notebook
        void tracker.save(dock);
        remember(notebook);
      };
      remember(notebook);
      MessageLoop.installMessageHook(notebook, noteClosing);
      dock.undocked.connect(() => {
        // Close All Tabs may reach the notebook after its canvas
        queueMicrotask(() => {
          if (closing.has(notebook)) return;
          remember(notebook);
          // else the focus would go with the tab, and the notebook's shortcuts with it
          if (notebook.isVisible) app.shell.activateById(notebook.id);
        });
      });
      dock.title.changed.connect(save);
      notebook.context.pathChanged.connect(save, dock);
      return dock;
    }
  });

  void app.restored.then(() => {
    keepColumns(app);
  });

  const dockAgain = async (notebook: NotebookPanel): Promise<void> => {
    // after a reload, the restorer comes first, since it knows where each tab was
    await Promise.all([app.restored, notebook.context.ready]);
    const { path, model } = notebook.context;
    if (notebook.isDisposed || [...docks].some(dock => dock.notebook.context.path === path)) return;
    const cellIds = model.sharedModel.cells.map(({ id }) => id);
    for (const address of rememberedDocks(path, cellIds)) {
      await app.commands.execute(DOCK_CANVAS, { path, ...address });
    }
  };
  app.docRegistry.addWidgetExtension('Notebook', {
    createNew: panel => {
      if (isNotebook(panel)) void dockAgain(panel);
    }
  } satisfies DocumentRegistry.WidgetExtension);

  // JupyterLab's own command saves only the document of the active tab. Like its key, this one
  // also works while the focus is in a sidebar, such as after the form of a new job.
  const currentDock = (): Dock | undefined =>
    [...docks].find(dock => dock === app.shell.currentWidget);
  app.shell.currentChanged?.connect(() => {
    document.body.classList.toggle(IN_DOCK, currentDock() !== undefined);
  });
  app.commands.addCommand(SAVE_NOTEBOOK, {
    label: 'Save Notebook of Docked Canvas',
    describedBy: { args: NO_ARGUMENTS },
    execute: async () => {
      const context = currentDock()?.notebook.context;
      if (!context) return;
      SaveQueue.of(context);
      await context.save();
      if (!context.isDisposed) await context.createCheckpoint();
    }
  });
  app.commands.addKeyBinding({
    command: SAVE_NOTEBOOK,
    keys: ['Accel S'],
    selector: `.${IN_DOCK}`
  });

  // The File, Run and Kernel menus act on the active tab, so they would be disabled for a canvas.
  const activateNotebook = ({ target }: Event): void => {
    const active = app.shell.currentWidget;
    const opensMenu = target instanceof Element && target.closest('#jp-MainMenu');
    if (opensMenu && active instanceof DockedCanvas) {
      active.notebook.content.node.focus({ preventScroll: true });
    }
  };
  app.shell.node.addEventListener('pointerdown', activateNotebook, { capture: true });

  void restorer?.restore(tracker, {
    command: DOCK_CANVAS,
    args: ({ notebook, address }) => ({ path: notebook.context.path, ...address }),
    name: ({ notebook, address }) => `${notebook.context.path}:${address.cell}:${address.title}`,
    when: app.serviceManager.ready
  });
}
