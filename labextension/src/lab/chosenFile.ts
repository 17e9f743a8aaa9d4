/** The file that a person means: the one chosen in the file browser, or the one in front. */

import type { JupyterFrontEnd } from '@jupyterlab/application';
import { DocumentWidget } from '@jupyterlab/docregistry';
import type { Contents } from '@jupyterlab/services';
import type { Widget } from '@lumino/widgets';

/** JupyterLab's file browser, by what is needed of it. */
interface FileBrowser extends Widget {
  selectedItems(): Iterable<Contents.IModel>;
}

const RUNNABLE = /\.(ipynb|flow\.json)$/;

/** The path of the notebook or flow that is chosen in the file browser; empty: none is. */
export function chosenInBrowser(app: JupyterFrontEnd): string {
  return allChosenInBrowser(app).find(path => RUNNABLE.test(path)) ?? '';
}

/** The paths of all that is chosen in the file browser. */
export function allChosenInBrowser({ shell }: JupyterFrontEnd): string[] {
  const all = [...shell.widgets('left'), ...shell.widgets('right')];
  const browser = all.find((widget): widget is FileBrowser => 'selectedItems' in widget);
  const items = [...(browser?.selectedItems() ?? [])];
  return items.map(({ path }) => path);
}

/** The path of the notebook or flow in front; empty: something else is there. */
export function openInFront({ shell }: JupyterFrontEnd): string {
  const { currentWidget: widget } = shell;
  const path = widget instanceof DocumentWidget ? widget.context.localPath : '';
  return RUNNABLE.test(path) ? path : '';
}
