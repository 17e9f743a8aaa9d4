/** A hook that fetches the visible cells of a table in blocks. */

import { useEffect, useMemo, useReducer, useRef } from 'react';
import type { JsonObject } from '../../model/entry.js';
import { extended, NO_EXTENT, type Extent } from '../../model/gridColumns.js';
import { groupedDigits, type Span } from '../../model/gridSelection.js';
import type { Cell, TableColumn } from '../../model/nodeData.js';
import { reasonOf } from '../../model/reason.js';
import { useEditor } from '../context.js';

const BLOCK_ROWS = 100;
const BLOCK_COLUMNS = 25;
const MAX_BLOCKS = 60;

/** Rows this near to the view are fetched too, so that scrolling meets no blank ones. */
const NEARBY_ROWS = 50;

interface Block {
  readonly total: number;
  readonly labels: readonly string[];
  readonly cells: readonly (readonly Cell[])[];
  /** In a comparison, whether each row was added, removed or changed. */
  readonly changes?: readonly string[];
  /** In a comparison, the previous value of each changed cell, and null for the others. */
  readonly before?: readonly (readonly (Cell | null)[])[];
}

/** The rows in view, and the positions in the table of the columns in view. */
export type RowsView = readonly [Span, readonly number[]];

export interface Rows {
  /** Rows that match the search; null until the first answer. */
  readonly total: number | null;
  /** The cells are missing, or still those of the previous table. */
  readonly isLoading: boolean;
  readonly reason: string;
  /** The longest texts seen so far in each column. */
  readonly extents: ReadonlyMap<number, Extent>;
  cell(row: number, column: number): Cell | undefined;
  label(row: number): string;
  change(row: number): string | undefined;
  before(row: number, column: number): Cell | null;
}

export function cellText(cell: Cell, column: TableColumn | undefined): string {
  if (typeof cell !== 'string') return 'empty';
  return column?.has_separators ? groupedDigits(cell) : cell.replaceAll('\n', '↵');
}

const blockOf = (row: number, column: number): string =>
  `${Math.floor(row / BLOCK_ROWS)}/${Math.floor(column / BLOCK_COLUMNS)}`;

/**
 * Sends one request at a time, so dragging the scroll bar does not fetch the rows it passes.
 *
 * @param args The table, its sort order and the search.
 * @param view Returns the rows and columns in view, as of the last render.
 */
export function useRows(
  args: JsonObject,
  tableColumns: readonly TableColumn[],
  view: () => RowsView
): Rows {
  const { host } = useEditor();
  const text = JSON.stringify(args);
  const cache = useMemo(
    () => ({
      ref: (JSON.parse(text) as JsonObject)['ref'],
      blocks: new Map<string, Block>(),
      total: null as number | null,
      reason: ''
    }),
    [text]
  );
  const shared = useRef({ isBusy: false, extents: new Map<number, Extent>(), cache }).current;
  const [, redraw] = useReducer((count: number) => count + 1, 0);

  useEffect(() => {
    if (shared.isBusy || cache.reason) return;
    const [[top, bottom], columns] = view();
    const lastNearby = Math.min(bottom + NEARBY_ROWS, (cache.total ?? 0) - 1);
    const nearby = steps([Math.max(0, top - NEARBY_ROWS), lastNearby]);
    const missing = [...steps([top, bottom]), ...nearby]
      .flatMap(row => (columns.length > 0 ? columns : [0]).map(column => [row, column] as const))
      .find(([row, column]) => !cache.blocks.has(blockOf(row, column)));
    if (!missing) return;
    const [start, column] = missing;
    const first = column - (column % BLOCK_COLUMNS);
    const window = { start, count: BLOCK_ROWS, first_column: first, column_count: BLOCK_COLUMNS };
    shared.isBusy = true;
    host
      .ask('data.rows', { ...args, ...window })
      .then(answer => {
        const block = answer as unknown as Block;
        for (const [row, cells] of block.cells.entries()) {
          cells.forEach((cell, at) => {
            const before = block.before?.[row]?.[at] ?? null;
            const texts = (before === null ? [cell] : [before, cell]).map(each =>
              cellText(each, tableColumns[first + at])
            );
            const extent = shared.extents.get(first + at) ?? NO_EXTENT;
            shared.extents.set(first + at, extended(extent, texts.join(' → ')));
          });
        }
        cache.total = block.total;
        cache.blocks.set(blockOf(start, first), block);
        shared.cache = cache;
        const [oldest] = cache.blocks.keys();
        if (oldest && cache.blocks.size > MAX_BLOCKS) cache.blocks.delete(oldest);
      })
      .catch((error: unknown) => {
        cache.reason = reasonOf(error);
      })
      .finally(() => {
        shared.isBusy = false;
        redraw();
      });
  });

  // a preview gets a new table with each key, and would flicker without the previous cells
  const isLoading = cache.total === null;
  const source =
    isLoading && !cache.reason && shared.cache.ref !== cache.ref ? shared.cache : cache;
  const block = (row: number, column = view()[1][0] ?? 0): Block | undefined =>
    source.blocks.get(blockOf(row, column));
  return {
    total: source.total,
    isLoading,
    reason: cache.reason,
    extents: shared.extents,
    cell: (row, column) => block(row, column)?.cells[row % BLOCK_ROWS]?.[column % BLOCK_COLUMNS],
    label: row => block(row)?.labels[row % BLOCK_ROWS] ?? '',
    change: row => block(row)?.changes?.[row % BLOCK_ROWS],
    before: (row, column) =>
      block(row, column)?.before?.[row % BLOCK_ROWS]?.[column % BLOCK_COLUMNS] ?? null
  };
}

/** The starts of the blocks that cover a span of rows. */
function steps([first, last]: Span): number[] {
  const from = Math.floor(first / BLOCK_ROWS);
  const length = Math.max(1, Math.floor(last / BLOCK_ROWS) - from + 1);
  return Array.from({ length }, (_, index) => (from + index) * BLOCK_ROWS);
}

/** The cells of some rows and columns, if all of them have been fetched. */
export function fetchedCells(
  rows: Rows,
  [first, last]: Span,
  columns: readonly number[]
): Cell[][] | null {
  if (rows.isLoading) return null;
  const lines: Cell[][] = [];
  for (let row = first; row <= last; row += 1) {
    const cells = columns.map(column => rows.cell(row, column));
    if (!cells.every(cell => cell !== undefined)) return null;
    lines.push(cells);
  }
  return lines;
}
