/** Copies the selected cells as text that a spreadsheet splits into cells again. */

import type { JsonObject } from '../../../model/entry.js';
import type { PlacedColumn } from '../../../model/gridColumns.js';
import {
  lengthOf,
  spreadsheetField,
  spreadsheetLine,
  type Span
} from '../../../model/gridSelection.js';
import { isShortened } from '../../../model/gridValues.js';
import { grouped, type Cell } from '../../../model/nodeData.js';
import type { Host } from '../../host.js';
import { fetchedCells, type Rows } from '../useRows.js';

const MAX_COPIED_CELLS = 1_000_000;

/** `MAX_CELLS` in `table_view.py`. */
const MAX_ANSWER_CELLS = 20_000;

/** The selected part of a table. */
export interface Area {
  /** The table, its sort order and the search. */
  readonly args: JsonObject;
  readonly span: Span;
  readonly columns: readonly PlacedColumn[];
}

export const sizeOf = ({ span, columns }: Area): number => lengthOf(span) * columns.length;

export async function copyCells(
  host: Host,
  rows: Rows,
  area: Area,
  withNames: boolean
): Promise<void> {
  if (sizeOf(area) > MAX_COPIED_CELLS) {
    throw new Error(
      `You can copy up to ${grouped(MAX_COPIED_CELLS)} cells. Select fewer, or add a write table step.`
    );
  }
  const columns = area.columns.map(({ column }) => column);
  const names = withNames ? [columns.map(({ name }) => spreadsheetField(name)).join('\t')] : [];
  const text = cellsOf(host, rows, area).then(lines =>
    [...names, ...lines.map(cells => spreadsheetLine(cells, columns))].join('\n')
  );
  await writeClipboard(text);
}

async function cellsOf(host: Host, rows: Rows, { args, span, columns }: Area): Promise<Cell[][]> {
  const positions = columns.map(({ at }) => at);
  const fetched = fetchedCells(rows, span, positions);
  if (fetched && !fetched.flat().some(isShortened)) return fetched;
  const first = Math.min(...positions);
  const width = Math.max(...positions) - first + 1;
  const pageRows = Math.max(1, Math.floor(MAX_ANSWER_CELLS / width));
  const lines: Cell[][] = [];
  for (let start = span[0]; start <= span[1]; start += pageRows) {
    const count = Math.min(pageRows, span[1] - start + 1);
    const window = { start, count, first_column: first, column_count: width };
    const page = await host.ask('data.cells', { ...args, ...window });
    for (const cells of (page as unknown as { cells: Cell[][] }).cells) {
      lines.push(positions.map(at => cells[at - first] ?? ''));
    }
  }
  return lines;
}

/** Takes a promise, because a browser allows writing only right after the user's action. */
async function writeClipboard(pending: Promise<string>): Promise<void> {
  try {
    const blob = pending.then(text => new Blob([text], { type: 'text/plain' }));
    blob.catch(() => undefined); // it is reported below
    await navigator.clipboard.write([new ClipboardItem({ 'text/plain': blob })]);
  } catch {
    writeByEvent(await pending);
  }
}

/** Pages without HTTPS, and many frames, have no other access to the clipboard. */
function writeByEvent(text: string): void {
  const fill = (event: ClipboardEvent): void => {
    event.clipboardData?.setData('text/plain', text);
    event.preventDefault();
    event.stopPropagation();
  };
  window.addEventListener('copy', fill, true);
  // oxlint-disable-next-line typescript/no-deprecated -- its successor has just failed
  const isCopied = document.execCommand('copy');
  window.removeEventListener('copy', fill, true);
  if (!isCopied) throw new Error('The browser did not allow copying. Select fewer cells.');
}
