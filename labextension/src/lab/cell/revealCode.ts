/** Scrolls a notebook to a piece of code, without moving the focus or the text cursor. */

import type { EditorView } from '@codemirror/view';
import type { Cell } from '@jupyterlab/cells';
import type { CodeMirrorEditor } from '@jupyterlab/codemirror';
import type { Notebook } from '@jupyterlab/notebook';

/** How much code stays visible above and below. */
const MARGIN_PX = 48;

/** Undefined until the cell has been on screen. */
export function editorViewOf(cell: Cell | undefined): EditorView | undefined {
  return (cell?.editor as CodeMirrorEditor | null | undefined)?.editor;
}

export async function revealCode(
  notebook: Notebook,
  cell: Cell,
  { start, end }: { readonly start: number; readonly end: number }
): Promise<void> {
  // a cell that is far out of view is not rendered
  if (!editorViewOf(cell) || cell.node.offsetHeight === 0) await notebook.scrollToCell(cell);
  await new Promise(requestAnimationFrame); // the editor measures changed lines in the next frame
  const view = editorViewOf(cell);
  if (!view || notebook.isDisposed) return;
  const lineAt = (offset: number) => view.lineBlockAt(Math.min(offset, view.state.doc.length));
  const visible = notebook.outerNode.getBoundingClientRect();
  const roomAbove = view.documentTop + lineAt(start).top - visible.top - MARGIN_PX;
  const hiddenBelow = view.documentTop + lineAt(end).bottom - visible.bottom + MARGIN_PX;
  // if the code is taller than the view, its start is shown
  notebook.outerNode.scrollBy(0, Math.min(roomAbove, Math.max(0, hiddenBelow)));
}
