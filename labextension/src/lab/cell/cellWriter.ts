/** Writes a canvas's code into a notebook cell, as one undo step, or inserts a new cell. */

import type { ISignal } from '@lumino/signaling';
import type { CellSource } from '../../canvas/changes/cell.js';

/** The server of a shared notebook saves a second after an edit, unless autosave is off. */
const AUTOSAVE_MS = 10_000;

/** The parts of JupyterLab's notebook that are used: the extension does not bundle its package. */
export interface NotebookPanel {
  readonly node: HTMLElement;
  readonly content: {
    readonly widgets: readonly NotebookCell[];
    activeCellIndex: number;
    deselectAll(): void;
  };
  readonly context: {
    readonly model: {
      readonly collaborative?: boolean;
      readonly sharedModel: { insertCell(index: number, cell: object): unknown };
    };
    readonly fileChanged: ISignal<unknown, unknown>;
    save(): Promise<void>;
  };
}

export interface NotebookCell {
  readonly node: HTMLElement;
  readonly readOnly: boolean;
  readonly model: {
    readonly sharedModel: {
      getSource(): string;
      updateSource(start: number, end: number, value: string): void;
    };
  };
}

/**
 * Writes into the cell that has the source `before`: the one around the canvas, else the nearest one
 * above it, since a later cell may show the flow again. The notebook is saved, because the stored
 * edits are discarded once they are in the code.
 */
export async function writeSource(
  panel: NotebookPanel,
  canvas: Element,
  { before, after }: CellSource
): Promise<void> {
  const cells = panel.content.widgets;
  const around = cells.findIndex(({ node }) => node.contains(canvas));
  const sourceOf = (cell: NotebookCell): string => cell.model.sharedModel.getSource();
  const cell =
    cells.slice(0, around + 1).findLast(each => sourceOf(each) === before) ??
    cells.find(each => sourceOf(each) === before);
  if (!cell) throw new Error('The cell has changed since it was last run. Run it first.');
  if (cell.readOnly) throw new Error('The cell is read-only. Make it editable first.');
  const { start, end, text } = difference(before, after);
  if (start < end || text) cell.model.sharedModel.updateSource(start, end, text);
  const { context } = panel;
  // a save concurrent with the server's would show the "File Changed" dialog
  if (!context.model.collaborative || !(await isSavedByServer(context))) await context.save();
}

/** Adds a code cell below the one around the canvas, and makes it the active one. */
export function insertCell(
  { content, context }: NotebookPanel,
  canvas: Element,
  code: string
): void {
  const index = content.widgets.findIndex(({ node }) => node.contains(canvas)) + 1;
  const cell = { cell_type: 'code', source: code, metadata: { trusted: true } };
  context.model.sharedModel.insertCell(index, cell);
  content.activeCellIndex = index;
  content.deselectAll();
}

function isSavedByServer({ fileChanged }: NotebookPanel['context']): Promise<boolean> {
  return new Promise(resolve => {
    const end = (isSaved: boolean): void => {
      clearTimeout(timer);
      fileChanged.disconnect(onSaved);
      resolve(isSaved);
    };
    const onSaved = (): void => {
      end(true);
    };
    const timer = setTimeout(end, AUTOSAVE_MS, false);
    fileChanged.connect(onSaved);
  });
}

/** The smallest single edit between two strings, so that nearby marks and cursors do not move. */
function difference(
  before: string,
  after: string
): { readonly start: number; readonly end: number; readonly text: string } {
  const max = Math.min(before.length, after.length);
  let start = 0;
  while (start < max && before[start] === after[start]) start += 1;
  let same = 0;
  while (same < max - start && before.at(-1 - same) === after.at(-1 - same)) same += 1;
  return {
    start,
    end: before.length - same,
    text: after.slice(start, after.length - same)
  };
}
