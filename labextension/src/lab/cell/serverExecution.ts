/**
 * Announces each cell to the kernel when the server executes it, as under Jupyter AI.
 *
 * The server's request has only the code. A silent request from this page therefore goes ahead of
 * it, to which `changes.ts` adds the notebook. The kernel's side is `notebook/server_execution.py`.
 */

import type { JupyterFrontEndPlugin } from '@jupyterlab/application';
import { INotebookCellExecutor } from '@jupyterlab/notebook';
import { isServerExecuting } from '../output/notebook.js';
import { isPython, usesPackage } from './flowUse.js';

/** An expression, so that it adds no name to the user's namespace. */
const ANNOUNCE =
  '__import__("importlib").import_module("vgd_kernel.notebook.server_execution").announce()';

/** A busy kernel cannot confirm an announcement, which only needs time to reach its queue. */
const BUSY_TIMEOUT_MS = 300;

/** Long enough for a kernel that is starting. After that, the cell runs in any case. */
const TIMEOUT_MS = 15_000;

export const serverExecutionPlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:server-execution',
  description: 'Keeps canvases live when the server executes the cells.',
  autoStart: true,
  optional: [INotebookCellExecutor],
  activate: (_, executor: INotebookCellExecutor | null) => {
    // JupyterLab's own executor is frozen, and sends its requests from the page
    if (!executor || !isServerExecuting() || Object.isFrozen(executor)) return;
    const runCell = executor.runCell.bind(executor);
    const queues = new WeakMap<object, Promise<unknown>>();
    executor.runCell = async options => {
      // cells must reach the server in the order in which they were run
      const turn = Promise.allSettled([queues.get(options.notebook), announce(options)]);
      queues.set(options.notebook, turn);
      await turn;
      return runCell(options);
    };
  }
};

async function announce(options: INotebookCellExecutor.IRunCellOptions): Promise<void> {
  const kernel = options.sessionContext?.session?.kernel;
  const notebook = options.notebook.sharedModel;
  const cell = options.cell.model.sharedModel;
  if (!kernel || cell.cell_type !== 'code' || !isPython(notebook)) return;
  if (!notebook.cells.some(({ source }) => usesPackage(source))) return;
  const content = { code: ANNOUNCE, silent: true, store_history: false, stop_on_error: false };
  const request = kernel.requestExecute(content, true, {
    announced: { id: cell.id, source: cell.source }
  });
  await new Promise<unknown>(resolve => {
    request.onIOPub = resolve;
    request.done.catch(resolve);
    setTimeout(resolve, kernel.status === 'busy' ? BUSY_TIMEOUT_MS : TIMEOUT_MS);
  });
}
