/** Shows the line of a watched step that is written in a module, in an editor below its notebook. */

import type { JupyterFrontEnd } from '@jupyterlab/application';
import type { Cell } from '@jupyterlab/cells';
import { PathExt } from '@jupyterlab/coreutils';
import type { IDocumentWidget } from '@jupyterlab/docregistry';
import type { NotebookPanel } from '@jupyterlab/notebook';
import type { Widget } from '@lumino/widgets';
import { tabBarOf } from '../../../../lab/dock/placement.js';

export interface FileLine {
  /** From the notebook's folder. */
  readonly path: string;
  /** From 1. */
  readonly line: number;
  readonly code: string;
}

type FileEditor = IDocumentWidget<Widget & Pick<Cell, 'editor'>>;

export class ModuleFiles {
  private latest: FileEditor | undefined;

  constructor(
    private readonly app: JupyterFrontEnd,
    private readonly notebook: NotebookPanel
  ) {}

  /** The canvas keeps the focus. A file that the server does not have is not shown. */
  async show({ path: relative, line }: FileLine): Promise<void> {
    const { app, notebook } = this;
    const path = PathExt.join(PathExt.dirname(notebook.context.path), relative);
    if (path.startsWith('../')) return;
    const file = await app.serviceManager.contents.get(path, { content: false }).catch(() => null);
    if (!file) return;
    const options = this.latest?.isAttached
      ? { ref: this.latest.id, mode: 'tab-after', activate: false }
      : { ref: notebook.id, mode: 'split-bottom', activate: false };
    const args = { path, factory: 'Editor', options };
    const opened: unknown = await app.commands.execute('docmanager:open', args);
    const widget = (this.latest = opened as FileEditor | undefined);
    if (!widget) return;
    const tabs = tabBarOf(widget);
    if (tabs) tabs.currentTitle = widget.title;
    await widget.revealed;
    const { editor } = widget.content;
    if (!editor || line > editor.lineCount) return;
    const start = { line: line - 1, column: 0 };
    editor.setSelection({
      start,
      end: { ...start, column: editor.getLine(line - 1)?.length ?? 0 }
    });
    editor.revealPosition(start);
  }
}
