/** Find and replace over all entries of a flow: names, properties, code. */

import { isObject, type Entry, type Json } from './entry.js';
import type { FlowWriter } from './flow.js';
import { reasonOf } from './reason.js';

export interface Query {
  readonly text: string;
  readonly matchCase: boolean;
  readonly wholeWord: boolean;
  readonly regex: boolean;
}

/** One match in a string of an entry. */
export interface Match {
  readonly id: string;
  /** Keys and indices that lead to the text. */
  readonly path: readonly (string | number)[];
  /** The zero-based index of the match in the string. */
  readonly index: number;
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** Structural fields, which a replacement would corrupt. */
const STRUCTURE = new Set(['id', 'type', 'z', 'g', 'wires', 'links', 'scope', 'nodes', 'vgd']);

/** Limits the matches, since a one-letter search in a large flow has very many. */
export const MAX_MATCHES = 500;

/** The regular expression for a query, or an error message. */
export function expressionOf(query: Query): RegExp | string {
  if (query.text === '') return '';
  const source = query.regex ? query.text : query.text.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&');
  const whole = query.wholeWord ? `(?<![\\p{L}\\p{N}_])(?:${source})(?![\\p{L}\\p{N}_])` : source;
  try {
    return new RegExp(whole, `gu${query.matchCase ? '' : 'i'}`);
  } catch (error) {
    const reason = reasonOf(error);
    return `Invalid regular expression: ${reason.replace(/^Invalid regular expression: /, '')}`;
  }
}

export function findAll(entries: readonly Entry[], expression: RegExp): Match[] {
  const matches: Match[] = [];
  for (const entry of entries) {
    for (const [key, value] of Object.entries(entry)) {
      if (STRUCTURE.has(key)) continue;
      for (const [path, text] of textsIn(value, [key])) {
        for (const [index, match] of [...text.matchAll(expression)].entries()) {
          if (match[0] === '') continue;
          const start = match.index;
          matches.push({ id: entry.id, path, index, start, end: start + match[0].length, text });
          if (matches.length >= MAX_MATCHES) return matches;
        }
      }
    }
  }
  return matches;
}

function* textsIn(value: unknown, path: Match['path']): Generator<[Match['path'], string]> {
  if (typeof value === 'string') yield [path, value];
  else if (Array.isArray(value)) {
    for (const [index, item] of value.entries()) yield* textsIn(item, [...path, index]);
  } else if (isObject(value)) {
    for (const [key, item] of Object.entries(value)) yield* textsIn(item, [...path, key]);
  }
}

/** The text of a match after it was replaced; in a regular expression `$1` names a group. */
export function replacedText(
  text: string,
  matches: readonly Match[],
  expression: RegExp,
  replacement: string,
  regex: boolean
): string {
  const indices = new Set(matches.map(({ index }) => index));
  let at = -1;
  return text.replace(expression, (...parts: unknown[]) => {
    at += 1;
    if (!indices.has(at)) return String(parts[0]);
    return regex ? filled(replacement, parts) : replacement;
  });
}

/** Expands `$&`, `$1` and `$<name>` from the callback arguments of `String.replace`. */
function filled(replacement: string, parts: readonly unknown[]): string {
  const last = parts.at(-1);
  const names = isObject(last) ? last : {};
  return replacement.replace(/\$(\$|&|\d\d?|<([^>]+)>)/g, (whole, sign: string, name: string) => {
    if (sign === '$') return '$';
    const group = sign === '&' ? parts[0] : name ? names[name] : parts[Number(sign)];
    return typeof group === 'string' ? group : group === undefined ? '' : whole;
  });
}

/** Replaces occurrences; all of them inside one command are one step of undo. */
export function replaceMatches(
  writer: FlowWriter,
  matches: readonly Match[],
  expression: RegExp,
  replacement: string,
  regex: boolean
): number {
  const byText = new Map<string, Match[]>();
  for (const match of matches) {
    const key = JSON.stringify([match.id, match.path]);
    byText.set(key, [...(byText.get(key) ?? []), match]);
  }
  let count = 0;
  for (const group of byText.values()) {
    const [first] = group;
    const [field] = first?.path ?? [];
    const entry = first ? writer.get(first.id) : undefined;
    if (!first || !entry || typeof field !== 'string') continue;
    if (textAt(entry, first.path) !== first.text) continue; // edited since the search
    const text = replacedText(first.text, group, expression, replacement, regex);
    writer.update(first.id, { [field]: withText(entry[field] ?? null, first.path.slice(1), text) });
    count += group.length;
  }
  return count;
}

function textAt(entry: Entry, path: Match['path']): unknown {
  return path.reduce<unknown>(
    (value, key) =>
      Array.isArray(value) || isObject(value)
        ? (value as Record<string | number, unknown>)[key]
        : undefined,
    entry
  );
}

function withText(value: Json, path: Match['path'], text: string): Json {
  const [key, ...rest] = path;
  if (key === undefined) return text;
  if (Array.isArray(value) && typeof key === 'number') {
    const list: readonly Json[] = value;
    return list.map((item, index) => (index === key ? withText(item, rest, text) : item));
  }
  if (isObject(value)) {
    const object = value as Record<string, Json>;
    return { ...object, [key]: withText(object[key] ?? null, rest, text) };
  }
  return value;
}
