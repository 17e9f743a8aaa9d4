/**
 * Asks the enclosing notebook to rewrite the cell that built the flow, through a DOM event that
 * `lab/cell` handles.
 */

import { isObject, textOf, type Json } from '../../model/entry.js';

export const CELL_EVENT = 'vgd-cell';

/** The current and new source of the cell. */
export interface CellSource {
  readonly before: string;
  readonly after: string;
  /** The flow file that the new source loads; empty: none. */
  readonly file: string;
}

export interface CellRequest extends CellSource {
  /** Called by the notebook to accept the request. The promise rejects with a user message. */
  readonly take: (written: Promise<void>) => void;
}

export function parseCellSource(answer: Json): CellSource {
  const { before, after, file } = isObject(answer) ? answer : {};
  return { before: textOf(before), after: textOf(after), file: textOf(file) };
}

/** Writes the cell. Returns null if no notebook accepts the request. */
export function writeCell(canvas: Element, source: CellSource): Promise<void> | null {
  const taken: Promise<void>[] = [];
  const detail: CellRequest = { ...source, take: written => taken.push(written) };
  canvas.dispatchEvent(new CustomEvent(CELL_EVENT, { detail, bubbles: true, composed: true }));
  return taken[0] ?? null;
}
