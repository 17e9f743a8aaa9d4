/** Writes a canvas edit into a notebook's cells, as one undo step each, or inserts a new cell. */

import type { YCodeCell, YNotebook } from '@jupyter/ydoc';
import type { Cell } from '@jupyterlab/cells';
import type { NotebookPanel } from '@jupyterlab/notebook';
import type * as Y from 'yjs';
import { hasDock } from '../dock/docks.js';
import { highlightText, type TextRange } from './highlights.js';
import { editorViewOf, revealCode } from './revealCode.js';

/** How long the text that was written stays highlighted. */
const WRITTEN_MS = 1500;

/** How much code is shown above the text that was written. */
const CONTEXT_PX = 120;

/** The change of one cell; see `vgd_kernel/notebook/cells/page.py`. */
export interface CellChange {
  readonly id: string;
  readonly before: string;
  readonly replacements: readonly {
    readonly start: number;
    readonly end: number;
    readonly text: string;
  }[];
}

/** The reason that an edit cannot be written. `cell` is set if running cells can resolve it. */
export class Refusal extends Error {
  constructor(
    message: string,
    readonly cell = ''
  ) {
    super(message);
  }
}

/** The shared array of a notebook's cells, whose observers learn of every change in a cell. */
export function cellArrayOf({ context }: NotebookPanel): Y.Array<unknown> {
  const { ydoc } = context.model.sharedModel as unknown as Pick<YNotebook, 'ydoc'>;
  return ydoc.getArray('cells');
}

export function cellOf({ content }: NotebookPanel, id: string): Cell | undefined {
  return content.widgets.find(cell => cell.model.sharedModel.id === id);
}

/**
 * Changes all of the cells or none, and returns a function that restores their text.
 *
 * @throws Refusal
 */
export function writeCells(panel: NotebookPanel, changes: readonly CellChange[]): () => void {
  const targets = changes.map(change => ({ ...change, cell: writableCell(panel, change) }));
  scrollingAlong(panel, () =>
    targets.flatMap(({ cell, replacements }) => replace(cell, replacements))
  );
  const [first] = targets;
  const start = first?.replacements.at(-1)?.start;
  if (first && start !== undefined && hasDock(panel)) {
    void revealCode(panel.content, first.cell, { start, end: start });
  }
  const written = targets.map(({ cell }) => cell.model.sharedModel.getSource());
  return () => {
    for (const [index, { cell, before }] of targets.entries()) {
      const text = cell.model.sharedModel.getSource();
      if (text === written[index]) replace(cell, [{ start: 0, end: text.length, text: before }]);
    }
  };
}

function writableCell(panel: NotebookPanel, { id, before }: CellChange): Cell {
  const cell = cellOf(panel, id);
  if (cell?.model.type !== 'code') {
    throw new Refusal('A cell that built this flow was deleted. Run the remaining cells.', id);
  }
  const sharedModel = cell.model.sharedModel as YCodeCell;
  if (cell.readOnly || sharedModel.getMetadata('editable') === false) {
    throw new Refusal('The cell is read-only. Make it editable, and repeat the change.');
  }
  if (sharedModel.executionState === 'running') {
    throw new Refusal('The cell is running. Repeat the change when it has finished.');
  }
  if (sharedModel.getSource() !== before) {
    throw new Refusal('The cell has changed since it ran. Run it, and repeat the change.', id);
  }
  return cell;
}

function replace(cell: Cell, replacements: CellChange['replacements']): TextRange[] {
  const sharedModel = cell.model.sharedModel as YCodeCell;
  sharedModel.undoManager?.stopCapturing();
  sharedModel.transact(() => {
    for (const { start, end, text } of replacements.toReversed()) {
      sharedModel.updateSource(start, end, text);
    }
  });
  sharedModel.undoManager?.stopCapturing();
  const view = editorViewOf(cell);
  if (!view) return [];
  let shift = 0;
  const ranges = replacements.map(({ start, end, text }) => {
    const at = start + shift;
    shift += text.length - (end - start);
    return { view, start: at, end: at + text.length };
  });
  setTimeout(highlightText('vgd-written', ranges), WRITTEN_MS);
  return ranges;
}

/**
 * Keeps the canvas in place while the code grows. If the written text is above the view, as after a
 * tall form, it is scrolled into view, provided that the canvas stays visible.
 */
function scrollingAlong({ node, content }: NotebookPanel, write: () => TextRange[]): void {
  const canvas = node.querySelector('.vgd-editor:is(:hover, :focus-within)');
  const top = canvas?.getBoundingClientRect().top ?? 0;
  const written = write().at(-1);
  if (!canvas) return;
  const { outerNode } = content;
  outerNode.scrollBy(0, canvas.getBoundingClientRect().top - top);
  const visible = outerNode.getBoundingClientRect();
  const hidden = visible.top - (written?.view.coordsAtPos(written.start)?.top ?? visible.top);
  const room = visible.bottom - canvas.getBoundingClientRect().bottom;
  if (hidden > 0 && hidden <= room) outerNode.scrollBy(0, -Math.min(hidden + CONTEXT_PX, room));
}

/** Adds a code cell below another one, or at the top, and makes it the active one. */
export function insertCell(
  { content, context }: NotebookPanel,
  above: Cell | undefined,
  code: string
): void {
  const index = above ? content.widgets.indexOf(above) + 1 : 0;
  const cell = { cell_type: 'code', source: code, metadata: { trusted: true } };
  context.model.sharedModel.insertCell(index, cell);
  content.activeCellIndex = index;
  content.deselectAll();
}
