/**
 * Interprets message value previews: JSON with markers for long or non-JSON values
 * (`vgd_kernel/toolkit/values/preview.py`). A deployment's records are complete and use Node-RED's
 * forms.
 */

import { isObject, textOf, type JsonObject } from './entry.js';

const MARK = '$vgd';

/** A handle for fetching more of a value. */
export interface ValueSource {
  readonly ref: number | string;
  /** Present: the value is in the retained data of this node. */
  readonly node?: string;
  /** Keys and indices from the retained value to this one. */
  readonly path: readonly (string | number)[];
}

/** The request name and arguments that fetch a value. */
export function requestFor(
  verb: 'get' | 'text' | 'bundle',
  source: ValueSource,
  more: JsonObject = {}
): [string, JsonObject] {
  const subject = source.node === undefined ? 'value' : 'data';
  return [`${subject}.${verb}`, { ...source, path: [...source.path], ...more }];
}

export type ValueView =
  | {
      readonly kind: 'leaf';
      readonly type: 'string' | 'number' | 'boolean' | 'null';
      readonly text: string;
    }
  | {
      readonly kind: 'text';
      readonly text: string;
      readonly size: number;
    }
  | {
      readonly kind: 'list' | 'object';
      /** `array[3]`, `object`, `set[2]`, `int64[2×3]`. */
      readonly name: string;
      readonly items: readonly (readonly [string | number, unknown])[];
      readonly size: number;
    }
  | {
      readonly kind: 'table';
      readonly columns: readonly string[];
      readonly types: readonly string[];
      readonly rows: readonly (readonly unknown[])[];
      readonly size: number;
    }
  | { readonly kind: 'buffer'; readonly bytes: readonly number[]; readonly size: number }
  | { readonly kind: 'picture'; readonly name: string };

/** Classifies a value for rendering. */
export function viewOf(value: unknown): ValueView {
  if (value === null || value === undefined) return leaf('null', String(value));
  if (typeof value === 'string') return leaf('string', value);
  if (typeof value === 'number' || typeof value === 'bigint') return leaf('number', String(value));
  if (typeof value === 'boolean') return leaf('boolean', String(value));
  if (Array.isArray(value)) return list(`array[${value.length}]`, value, value.length);
  if (!isObject(value)) return leaf('null', typeof value);
  if (typeof value[MARK] === 'string') return marked(value, value[MARK]);
  if (value['type'] === 'DataFrame' && Array.isArray(value['columns'])) {
    return table(value['columns'], [], value['data'], value['rows']);
  }
  if (value['type'] === 'Buffer' && Array.isArray(value['data'])) {
    return { kind: 'buffer', bytes: numbers(value['data']), size: value['data'].length };
  }
  return { kind: 'object', name: 'object', items: Object.entries(value), size: count(value) };
}

/** Whether the preview is truncated. */
export function isTruncated(value: unknown): boolean {
  if (Array.isArray(value)) return value.some(isTruncated);
  if (!isObject(value)) return false;
  return typeof value[MARK] === 'string' || Object.values(value).some(isTruncated);
}

/** Converts a preview to plain JSON, replacing markers with the prefixes that they hold. */
export function plainOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(plainOf);
  if (!isObject(value)) return value;
  if (typeof value[MARK] === 'string') return plainOf(value['start'] ?? value['text'] ?? null);
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, plainOf(item)]));
}

/** A page of a list, an object or a table, as the question `value.get` answers. */
export function itemsOfPage(page: unknown): readonly (readonly [string | number, unknown])[] {
  const from = isObject(page) && typeof page['from'] === 'number' ? page['from'] : 0;
  const shown = viewOf(page);
  if (shown.kind === 'table') return shown.rows.map((row, index) => [from + index, row]);
  if (shown.kind !== 'list' && shown.kind !== 'object') return [];
  return shown.kind === 'list'
    ? shown.items.map(([key, item]) => [from + Number(key), item])
    : shown.items;
}

/** Formats a path, such as `msg.payload.rows[0]["odd key"]`. */
export function pathText(path: readonly (string | number)[]): string {
  return path.reduce<string>((text, step) => {
    if (typeof step === 'number') return `${text}[${step}]`;
    const plain = /^[A-Za-z_$][\w$]*$/.test(step);
    return plain ? (text ? `${text}.${step}` : step) : `${text}[${JSON.stringify(step)}]`;
  }, '');
}

/** A one-line summary of a value. */
export function summarize(value: unknown, maxLength = 80): string {
  const text = brief(value, maxLength);
  return text.length > maxLength ? `${text.slice(0, maxLength)}…` : text;
}

function brief(value: unknown, maxLength: number): string {
  const shown = viewOf(value);
  switch (shown.kind) {
    case 'leaf':
      return shown.type === 'string' ? JSON.stringify(shown.text.slice(0, maxLength)) : shown.text;
    case 'text':
      return JSON.stringify(shown.text.slice(0, maxLength));
    case 'list':
    case 'object':
      return between(shown, maxLength);
    case 'table':
      return `table ${shown.size} × ${shown.columns.length}`;
    case 'buffer':
      return `buffer[${shown.size}]`;
    case 'picture':
      return shown.name;
  }
}

function between(
  shown: Extract<ValueView, { kind: 'list' | 'object' }>,
  maxLength: number
): string {
  const parts: string[] = [];
  let length = 0;
  for (const [key, item] of shown.items) {
    if (length > maxLength) break;
    if (key === '_msgid') continue; // every message has one, so it is noise
    const text = brief(item, maxLength);
    parts.push(shown.kind === 'list' ? text : `${key}: ${text}`);
    length += text.length + String(key).length;
  }
  if (length > maxLength || shown.items.length < shown.size) parts.push('…');
  return shown.kind === 'list' ? `[${parts.join(', ')}]` : `{${parts.join(', ')}}`;
}

function marked(value: Readonly<Record<string, unknown>>, mark: string): ValueView {
  const size = typeof value['size'] === 'number' ? value['size'] : 0;
  const start = value['start'];
  switch (mark) {
    case 'text':
      return { kind: 'text', text: textOf(start), size };
    case 'array':
      return list(arrayName(value, size), Array.isArray(start) ? start : [], size);
    case 'object': {
      const items = isObject(start) ? Object.entries(start) : [];
      return { kind: 'object', name: `object{${size}}`, items, size };
    }
    case 'table':
      return table(value['columns'], value['dtypes'], start, value['rows']);
    case 'buffer':
      return textOf(value['mime'])
        ? { kind: 'picture', name: `${textOf(value['mime'])}, ${size} bytes` }
        : { kind: 'buffer', bytes: numbers(start), size };
    case 'figure':
      return { kind: 'picture', name: 'Plotly figure' };
    case 'image':
      return { kind: 'picture', name: textOf(value['type']) || 'image' };
    case 'number':
      return leaf('number', textOf(value['text']));
    case 'date':
      return leaf('number', textOf(value['text']));
    case 'undefined':
      return leaf('null', 'undefined');
    default:
      return leaf('null', textOf(value['text']) || textOf(value['type']) || mark);
  }
}

function arrayName(value: Readonly<Record<string, unknown>>, size: number): string {
  const shape = Array.isArray(value['shape']) ? value['shape'].join('×') : String(size);
  return `${textOf(value['dtype']) || textOf(value['type']) || 'array'}[${shape}]`;
}

function leaf(type: 'string' | 'number' | 'boolean' | 'null', text: string): ValueView {
  return { kind: 'leaf', type, text };
}

function list(name: string, items: readonly unknown[], size: number): ValueView {
  return { kind: 'list', name, items: items.map((item, index) => [index, item] as const), size };
}

function table(columns: unknown, types: unknown, rows: unknown, size: unknown): ValueView {
  const data = Array.isArray(rows) ? rows.filter(row => Array.isArray(row)) : [];
  return {
    kind: 'table',
    columns: Array.isArray(columns) ? columns.map(String) : [],
    types: Array.isArray(types) ? types.map(String) : [],
    rows: data,
    size: typeof size === 'number' ? size : data.length
  };
}

function numbers(data: unknown): number[] {
  return Array.isArray(data) ? data.filter(item => typeof item === 'number') : [];
}

function count(value: object): number {
  return Object.keys(value).length;
}
