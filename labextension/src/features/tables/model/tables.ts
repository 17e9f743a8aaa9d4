/** Table previews (`table.preview`, `features/tables/inspection`) and expression completion. */

import type { Completion, Completions } from '../../../model/completion.js';
import { isObject, type JsonObject } from '../../../model/entry.js';
import type { Suggestion } from '../../../model/suggestions.js';
import type { Refusal, Remedy } from './remedies.js';

export interface Column {
  readonly name: string;
  readonly type: 'number' | 'text' | 'date' | 'duration' | 'boolean' | 'object' | 'list';
  readonly example: string;
  /** Only set for the first columns. */
  readonly missing?: number;
  readonly bars?: readonly Counted[];
}

/** A value and its count. */
export type Counted = readonly [string, number];

export interface Table {
  readonly rows: number;
  readonly width: number;
  readonly columns: readonly Column[];
  /** Addresses its cells in `table.data`. Only a result and the first input have one. */
  readonly ref?: string;
  /** The most frequent values of the columns that the form names. */
  readonly values?: Readonly<Record<string, readonly Counted[]>>;
  /** How the file writes these columns; see `plainValue`. */
  readonly notations?: Readonly<Record<string, string>>;
}

export interface Term {
  readonly name: string;
  readonly signature: string;
  readonly help: string;
}

export interface TableProblem {
  readonly text: string;
  readonly field?: string;
  /** The invalid range of the field's text, in code points. */
  readonly span?: readonly [number, number] | null;
  readonly refusal?: Refusal;
  /** Addresses the rows that have caused it. */
  readonly ref?: string;
}

/** Settings that were detected from the data, which the form saves on Done. */
export interface Decision {
  readonly fields: JsonObject;
  readonly text: string;
}

export interface TablePreview {
  /** The input tables, by the names that fields use for them. */
  readonly inputs: Readonly<Record<string, Table>>;
  readonly result: Table | null;
  /** The result's row counts as the status shows them; empty if the node has no such text. */
  readonly rowsText: string;
  /** The result's columns that the step adds, and then those that it uses. */
  readonly usedColumns: readonly string[];
  readonly decision: Decision | null;
  /** Both readings of a column that the step converts, if they differ. */
  readonly readings: readonly Remedy[];
  readonly figures: readonly unknown[];
  readonly guesses: Readonly<Record<string, string>>;
  readonly offers: Readonly<Record<string, readonly string[]>>;
  readonly notes: readonly string[];
  readonly suggestions: readonly Suggestion[];
  readonly terms: readonly Term[];
  /** The result is what the node sends on its first output. */
  readonly sendsTable: boolean;
  /** Only the beginning of the data was used. */
  readonly isCut: boolean;
  readonly problem: TableProblem | null;
  /** The missing prerequisite: a wire, an upstream run, or consent to read `address`. */
  readonly needs: '' | 'wire' | 'run' | 'consent';
  readonly address: string;
}

export const NO_PREVIEW: TablePreview = {
  inputs: {},
  result: null,
  rowsText: '',
  usedColumns: [],
  decision: null,
  readings: [],
  figures: [],
  guesses: {},
  offers: {},
  notes: [],
  suggestions: [],
  terms: [],
  sendsTable: false,
  isCut: false,
  problem: null,
  needs: '',
  address: ''
};

/** Parses a response. While the form is invalid, keeps the last result or else shows the input. */
export function parsePreview(data: unknown, before: TablePreview = NO_PREVIEW): TablePreview {
  const answer = isObject(data) ? data : {};
  // A rejected draft is answered with only its problem, and its formulas still need completions.
  const { inputs, terms } = answer['problem'] && !('terms' in answer) ? before : NO_PREVIEW;
  const preview = { ...NO_PREVIEW, inputs, terms, ...answer };
  if (!preview.problem) return preview;
  const { figures, offers, usedColumns } = before;
  const arriving = figures.length > 0 ? null : tableOf(preview, '');
  // the kernel keeps only the latest inputs
  const last = before.result === tableOf(before, '') ? null : before.result;
  return { ...preview, figures, offers, usedColumns, result: last ?? arriving ?? null };
}

/** The table whose columns a field offers: `result`, a named one, or else the first. */
export function tableOf(preview: TablePreview, name: string): Table | undefined {
  if (name === 'result') return preview.result ?? undefined;
  return name ? preview.inputs[name] : Object.values(preview.inputs)[0];
}

export function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}

/** "244 → 12 rows, 7 columns": before and after, where they differ; or "87 of 244 rows, …". */
export function sizeText({ inputs, result, rowsText }: TablePreview): string {
  const before = Object.values(inputs);
  const after = result ?? before[0];
  if (!after) return '';
  const change = (key: 'rows' | 'width', noun: string): string => {
    const counts = before.map(table => table[key].toLocaleString('en')).join(' and ');
    const isSame = counts === '' || counts === after[key].toLocaleString('en');
    return `${isSame ? '' : `${counts} → `}${counted(after[key], noun)}`;
  };
  const saysMore = rowsText !== '' && rowsText !== counted(after.rows, 'row');
  return `${saysMore ? rowsText : change('rows', 'row')}, ${change('width', 'column')}`;
}

const NAME = /^[\p{L}_][\p{L}\p{N}_]*$/u;

/** Complete quotations, then the one that is open or the word at the end, which may have a dot. */
const TAIL = /"[^"]*"|'[^']*'|`[^`]*`|(["'`][^]*|[\p{L}\p{N}_]+(?:\.[\p{L}\p{N}_]*)?)$/gu;

/** Completions for the expression before the cursor: columns, then functions and keywords. */
export function completeExpression(
  before: string,
  columns: readonly Column[],
  terms: readonly Term[]
): Completions | null {
  const word = [...before.matchAll(TAIL)].at(-1)?.[1] ?? '';
  if (/^["'\d]/.test(word)) return null;
  const isQuoted = word.startsWith('`');
  const isBare = (name: string): boolean =>
    !isQuoted && NAME.test(name) && !terms.some(term => !term.signature && term.name === name);
  // After "str." only the functions of that namespace can follow.
  const namespace = isQuoted ? '' : word.slice(0, word.indexOf('.') + 1).toLowerCase();
  const items: Completion[] = (namespace ? [] : columns).map(({ name, type, example }) => ({
    label: isQuoted ? `\`${name}\`` : name,
    text: isBare(name) ? name : `\`${name}\``,
    detail: example ? `${type}, ${example}` : type,
    kind: 'variable'
  }));
  for (const { name, signature, help } of isQuoted ? [] : terms) {
    if (!name.startsWith(namespace)) continue;
    const detail = signature.replace(name, '');
    items.push({ label: name, detail, info: help, kind: signature ? 'function' : 'text' });
  }
  return { from: before.length - word.length, items };
}
