/**
 * An open notebook as its canvases use it: the text of its cells, the text cursor, and the layouts
 * in its metadata. The kernel's side is `vgd_kernel/notebook/cells/page.py`.
 */

import type { JupyterFrontEnd } from '@jupyterlab/application';
import { Notification } from '@jupyterlab/apputils';
import type { NotebookPanel } from '@jupyterlab/notebook';
import type { KernelMessage } from '@jupyterlab/services';
import type { JSONValue } from '@lumino/coreutils';
import { Signal } from '@lumino/signaling';
import { isObject, sameJson, textOf } from '../../model/entry.js';
import { reasonOf } from '../../model/reason.js';
import { runCells } from '../output/notebook.js';
import { WIDGET_MIME } from '../output/savedFlow.js';
import { cellArrayOf, cellOf, writeCells, type CellChange } from './cellWriter.js';
import { objectOf, PAGE } from './messages.js';
import { editorViewOf } from './revealCode.js';

const COMM_ID = 'vgd.cells';
const METADATA = 'vgd';

type Data = Record<string, unknown>;

export interface Cursor {
  readonly cell: string;
  readonly offset: number;
}

const open = new Set<NotebookCode>();

export class NotebookCode {
  /** Emitted when cells change or have run. True if this page typed, also by undo and redo. */
  readonly changed = new Signal<this, boolean>(this);
  /** Emits null when no cell has the text cursor. */
  readonly cursorMoved = new Signal<this, Cursor | null>(this);

  /** Returns the notebook of a kernel session. Of several views, the first one acts. */
  static of(session: string): NotebookCode | undefined {
    return [...open].find(({ panel }) => panel.context.sessionContext.session?.id === session);
  }

  constructor(
    private readonly app: JupyterFrontEnd,
    readonly panel: NotebookPanel
  ) {}

  /** Follows the notebook until it is closed. */
  connect(closed: AbortSignal): void {
    const { panel } = this;
    const { sessionContext } = panel.context;
    const cells = cellArrayOf(panel);
    const onCells: Parameters<typeof cells.observeDeep>[0] = (events, { local }) => {
      const isTyped = events.some(({ path }) => path.at(-1) === 'source');
      if (isTyped || events.some(({ path }) => path.length < 2))
        this.changed.emit(isTyped && local);
    };
    const onCursor = (): void => {
      // the editor handles the same event
      requestAnimationFrame(() => {
        this.cursorMoved.emit(this.cursor());
      });
    };
    open.add(this);
    cells.observeDeep(onCells);
    sessionContext.iopubMessage.connect(this.receive, this);
    document.addEventListener('selectionchange', onCursor, { signal: closed });
    panel.node.addEventListener('focusout', onCursor, { signal: closed });
    closed.addEventListener('abort', () => {
      open.delete(this);
      cells.unobserveDeep(onCells);
      Signal.clearData(this);
    });
  }

  /** The text of all code cells by ID, as a list, since an object would reorder numeric IDs. */
  sources(): [string, string][] {
    const { cells } = this.panel.context.model.sharedModel;
    return cells.filter(cell => cell.cell_type === 'code').map(({ id, source }) => [id, source]);
  }

  /** Returns those of the cells that exist, and the cells that show a widget, in order. */
  cellsToRun(ids: readonly string[], widget: string): string[] {
    const showsWidget = ({ data }: Data): boolean =>
      objectOf(objectOf(data)[WIDGET_MIME])['model_id'] === widget;
    return this.panel.context.model.sharedModel.cells
      .filter(
        cell =>
          'getOutputs' in cell && (ids.includes(cell.id) || cell.getOutputs().some(showsWidget))
      )
      .map(({ id }) => id);
  }

  /** Runs cells in order, until one fails. */
  async run(ids: readonly string[]): Promise<void> {
    const cells = ids.flatMap(id => cellOf(this.panel, id) ?? []);
    await runCells(this.app, this.panel, cells);
  }

  layout(key: string): Data {
    return objectOf(objectOf(this.metadata['layouts'])[key]);
  }

  /** Sets fields of a flow's layout in the notebook's metadata. */
  storeLayout(key: string, fields: Data): void {
    const { metadata } = this;
    const { model } = this.panel.context;
    const layout = { ...this.layout(key), ...fields };
    if (sameJson(layout, this.layout(key))) return;
    const layouts = { ...objectOf(metadata['layouts']), [key]: layout };
    model.sharedModel.setMetadata(METADATA, { ...metadata, layouts } as JSONValue);
    if (!model.collaborative) model.dirty = true;
  }

  private get metadata(): Data {
    return objectOf(this.panel.context.model.sharedModel.getMetadata(METADATA));
  }

  private cursor(): Cursor | null {
    const { widgets, activeCellIndex } = this.panel.content;
    const cell = widgets[activeCellIndex];
    const view = editorViewOf(cell);
    if (!cell || !view?.hasFocus) return null;
    return { cell: cell.model.sharedModel.id, offset: view.state.selection.main.head };
  }

  private receive(_: unknown, { header, content }: KernelMessage.IMessage): void {
    const { comm_id: id, data } = content as Data;
    if (header.msg_type !== 'comm_msg' || id !== COMM_ID) return;
    const { page, session, key, layout, token, cells } = objectOf(data);
    if (page !== PAGE || NotebookCode.of(textOf(session)) !== this) return;
    if (isObject(layout)) this.storeLayout(textOf(key), layout);
    if (Array.isArray(cells)) this.writeForPython(textOf(token), cells as CellChange[]);
  }

  /** Writes an edit that was made from Python, such as an accepted proposal of the Assistant. */
  private writeForPython(token: string, changes: readonly CellChange[]): void {
    let isWritten = true;
    try {
      writeCells(this.panel, changes);
    } catch (error) {
      isWritten = false;
      Notification.error(`The flow was not changed. ${reasonOf(error)}`, { autoClose: false });
    }
    const { kernel } = this.panel.context.sessionContext.session ?? {};
    kernel?.createComm(COMM_ID).open({ token, isWritten });
  }
}
