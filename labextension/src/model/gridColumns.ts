/** Decides the order and the widths of a grid's columns, and where their decimal points are. */

import type { TableColumn } from './nodeData.js';

/** The width of a character in a cell. All sizes are in CSS pixels. */
export const CHARACTER = 7.3;

/** The padding and the border of a cell. */
export const CELL_EDGES = 14;

/** The room of the menu and of the sort arrow beside a column's name. */
const HEADER_TOOLS = 36;

/** A profile fits into this. */
const LEAST_WIDTH = 120;
const MOST_WIDTH = 420;

/** Text is cut so that a grid shows a column for each such width, if numbers and dates allow. */
const USUAL_WIDTH = 130;

/** Longer fractions are cut with an ellipsis until the user widens their column. */
const USUAL_FRACTION = '.000000'.length;

/** Frozen columns scroll like others once they would take more of the grid than this. */
const FROZEN_SHARE = 0.75;

/** The most characters seen in the cells of a column. */
export interface Extent {
  /** In cells that are not aligned at a decimal point. */
  readonly text: number;
  readonly whole: number;
  /** With the point. */
  readonly fraction: number;
}

export const NO_EXTENT: Extent = { text: 0, whole: 0, fraction: 0 };

/** The user's changes, by the `key` of a column. They change no data, so they become no step. */
export interface ColumnView {
  readonly widths: ReadonlyMap<string, number>;
  readonly frozen: ReadonlySet<string>;
}

export interface PlacedColumn {
  readonly column: TableColumn;
  /** Its name, and a number that distinguishes equal names. */
  readonly key: string;
  /** Its position in the table. */
  readonly at: number;
  /** Its position in the grid. */
  readonly place: number;
  readonly left: number;
  readonly width: number;
  readonly isFrozen: boolean;
  /** The characters that fit from the decimal point on. */
  readonly fraction: number;
}

/** The characters before the decimal point. Null for other forms, such as `1e-09` and `inf`. */
export const wholeLength = (text: string): number | null =>
  /^-?\d+(,\d{3})*(?=(\.\d+)?$)/.exec(text)?.[0].length ?? null;

export function extended(extent: Extent, text: string): Extent {
  const whole = wholeLength(text);
  if (whole === null) return { ...extent, text: Math.max(extent.text, text.length) };
  const fraction = Math.max(extent.fraction, text.length - whole);
  return { ...extent, whole: Math.max(extent.whole, whole), fraction };
}

/** Places the columns from `start` on, in a grid of a `width`. */
export function placeColumns(
  columns: readonly TableColumn[],
  extents: ReadonlyMap<number, Extent>,
  view: ColumnView,
  { start, width: gridWidth }: { readonly start: number; readonly width: number }
): PlacedColumn[] {
  const repeats = new Map<string, number>();
  const needs = columns.map((column, at) => {
    repeats.set(column.name, (repeats.get(column.name) ?? 0) + 1);
    const key = `${repeats.get(column.name)}:${column.name}`;
    const extent = extents.get(at) ?? NO_EXTENT;
    return { column, key, at, extent, ...needOf(column, extent) };
  });
  const limit = widthLimit(needs.slice(0, Math.floor(gridWidth / USUAL_WIDTH)), gridWidth - start);
  const isChosen = ({ key }: { key: string }): boolean => view.frozen.has(key);
  const ordered = [...needs.filter(isChosen), ...needs.filter(each => !isChosen(each))];
  let end = start;
  return ordered.map((need, place) => {
    const { column, key, at, extent } = need;
    const width = view.widths.get(key) ?? widthWithin(need, limit);
    const room = Math.floor((width - CELL_EDGES) / CHARACTER) - extent.whole;
    end += width;
    const isFrozen = isChosen(need) && end <= FROZEN_SHARE * gridWidth;
    const fraction = Math.max(0, Math.min(extent.fraction, room));
    return { column, key, at, place, left: end - width, width, isFrozen, fraction };
  });
}

interface Need {
  readonly least: number;
  readonly wanted: number;
}

function needOf({ name, kind }: TableColumn, { text, whole, fraction }: Extent): Need {
  const pixels = (length: number): number => Math.ceil(length * CHARACTER) + CELL_EDGES;
  const shownFraction = kind === 'number' ? Math.min(fraction, USUAL_FRACTION) : fraction;
  const cells = pixels(Math.max(text, whole + shownFraction));
  const isCuttable = kind !== 'number' && kind !== 'date';
  return {
    least: Math.min(MOST_WIDTH, Math.max(LEAST_WIDTH, isCuttable ? 0 : cells)),
    wanted: Math.max(cells, pixels(name.length) + HEADER_TOOLS)
  };
}

const widthWithin = ({ least, wanted }: Need, limit: number): number =>
  Math.max(least, Math.min(wanted, limit));

/** The greatest width of a text column with which some columns fit into a room. */
function widthLimit(needs: readonly Need[], room: number): number {
  const total = (limit: number): number =>
    needs.reduce((sum, need) => sum + widthWithin(need, limit), 0);
  let limit = MOST_WIDTH;
  while (limit > LEAST_WIDTH && total(limit) > room) limit -= 4;
  return limit;
}
