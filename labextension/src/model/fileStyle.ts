/**
 * Writes a flow in the formatting of the file that it was read from. Unchanged entries keep their
 * bytes, and new ones match their neighbors. This preserves compact JSON, a byte order mark, line
 * endings and indentation. A canonical file stays canonical.
 *
 * Mirrors `vgd_kernel/model/document/file_style.py`, with the same test cases.
 */

import { byCodePoint, canonicalKeys, canonicalText, numberText, rankOf } from './canonical.js';
import { isObject, sameJson, type Entry } from './entry.js';
import { FlowSyntaxError, parseEntries } from './parse.js';

/** A value in an array or object of a JSON text. */
interface Member {
  readonly key: string;
  /** Where the key begins; in an array the value. */
  readonly start: number;
  readonly value: number;
  readonly end: number;
}

interface Written {
  readonly entry: Entry;
  readonly start: number;
  readonly end: number;
}

/** The separators and whitespace in an object. */
interface Gaps {
  readonly open: string;
  readonly colon: string;
  readonly comma: string;
  readonly close: string;
}

const SPACE = /[\s\uFEFF]*/y;
const SCALAR = /[^\s,\]}]+/y;
const PLAIN = /[^"[\]{}]+/y;

export class FileStyle {
  private readonly items: readonly Written[];
  private readonly byId: ReadonlyMap<string, Written>;
  private readonly canonical: boolean;

  /** @param source The text of the file, as it was read. */
  constructor(readonly source: string) {
    const entries = entriesOf(source);
    this.canonical = entries.length === 0 || canonicalText(entries) === source;
    const members = this.canonical ? [] : membersOf(source, startOfFlow(source));
    this.items = entries.map((entry, index) => ({
      entry,
      start: members[index]?.start ?? 0,
      end: members[index]?.end ?? 0
    }));
    this.byId = new Map(this.items.map(item => [item.entry.id, item]));
  }

  /** The text of the file with these entries. */
  write(entries: readonly Entry[]): string {
    const { items, source } = this;
    const isAsRead =
      entries.length === items.length &&
      entries.every((entry, index) => sameJson(entry, items[index]?.entry));
    if (isAsRead) return source;
    const [first, second] = items;
    const last = items.at(-1);
    if (this.canonical || !first || !last) return canonicalText(entries);
    const lead = source.slice(0, first.start);
    const tail = source.slice(last.end);
    if (entries.length === 0) return lead.trimEnd() + tail.trimStart();
    const gap = second
      ? source.slice(first.end, second.start)
      : `,${lead.slice(lead.lastIndexOf('[') + 1)}`;
    return lead + entries.map(entry => this.entryText(entry, last)).join(gap) + tail;
  }

  private entryText(entry: Entry, model: Written): string {
    const before = this.byId.get(entry.id);
    if (before && sameJson(before.entry, entry)) return this.source.slice(before.start, before.end);
    const text = this.source.slice((before ?? model).start, (before ?? model).end);
    const members = membersOf(text, 0);
    const gaps = gapsOf(text, members);
    const texts = new Map(
      before
        ? members
            .filter(({ key }) => sameJson(before.entry[key], entry[key]))
            .map(({ key, value, end }) => [key, text.slice(value, end)])
        : []
    );
    const keys = keysLike(before ? members.map(({ key }) => key) : [], Object.keys(entry));
    const fields = keys.map(
      key => JSON.stringify(key) + gaps.colon + (texts.get(key) ?? valueText(entry[key], gaps))
    );
    return `{${gaps.open}${fields.join(gaps.comma)}${gaps.close}}`;
  }
}

function entriesOf(source: string): readonly Entry[] {
  try {
    return parseEntries(source);
  } catch (error) {
    if (error instanceof FlowSyntaxError) return [];
    throw error;
  }
}

/** The place of the array of entries: the text itself, or the field `flows` of its object. */
function startOfFlow(source: string): number {
  const start = endOf(SPACE, source, 0);
  if (source[start] === '[') return start;
  return membersOf(source, start).findLast(({ key }) => key === 'flows')?.value ?? start;
}

/** The values of the array or object that begins at a place of a valid JSON text. */
function membersOf(text: string, start: number): Member[] {
  const members: Member[] = [];
  const named = text[start] === '{';
  let at = endOf(SPACE, text, start + 1);
  while (at < text.length && text[at] !== ']' && text[at] !== '}') {
    const from = at;
    const keyEnd = named ? endOfText(text, at) : at;
    if (named) at = endOf(SPACE, text, endOf(SPACE, text, keyEnd) + 1);
    const end = endOfValue(text, at);
    const key = named ? String(JSON.parse(text.slice(from, keyEnd))) : '';
    members.push({ key, start: from, value: at, end });
    at = endOf(SPACE, text, end);
    if (text[at] === ',') at = endOf(SPACE, text, at + 1);
  }
  return members;
}

function endOf(run: RegExp, text: string, start: number): number {
  run.lastIndex = start;
  return start + (run.exec(text)?.[0].length ?? 0);
}

function endOfText(text: string, start: number): number {
  let end = text.indexOf('"', start + 1);
  while (end > 0 && isEscaped(text, end)) end = text.indexOf('"', end + 1);
  return end + 1;
}

function isEscaped(text: string, at: number): boolean {
  let slashes = 0;
  while (text[at - 1 - slashes] === '\\') slashes += 1;
  return slashes % 2 === 1;
}

function endOfValue(text: string, start: number): number {
  let at = start;
  let depth = 0;
  do {
    const sign = text[at] ?? '';
    if (sign === '"') at = endOfText(text, at);
    else if (sign === '[' || sign === '{' || sign === ']' || sign === '}') {
      depth += sign === '[' || sign === '{' ? 1 : -1;
      at += 1;
    } else at = endOf(depth === 0 ? SCALAR : PLAIN, text, at);
  } while (depth > 0 && at < text.length);
  return at;
}

function gapsOf(text: string, members: readonly Member[]): Gaps {
  const [first, second] = members;
  const open = text.slice(1, first?.start);
  return {
    open,
    colon: text.slice(first ? endOfText(text, first.start) : 0, first?.value),
    comma: second ? text.slice(first?.end, second.start) : `,${open}`,
    close: text.slice(members.at(-1)?.end, -1)
  };
}

/** The keys in their old order, with new keys inserted by their canonical rank. */
function keysLike(old: readonly string[], now: readonly string[]): string[] {
  const keys = old.filter((key, index) => now.includes(key) && old.indexOf(key) === index);
  for (const key of canonicalKeys(now)) {
    if (keys.includes(key)) continue;
    const next = keys.findIndex(other => rankOf(other) > rankOf(key));
    keys.splice(next < 0 ? keys.length : next, 0, key);
  }
  return keys;
}

/** A value of a field as the object around it is written: in one line, or indented. */
function valueText(value: unknown, gaps: Gaps): string {
  if (typeof value === 'number') return numberText(value);
  const isList = Array.isArray(value);
  if (!isList && !isObject(value)) return JSON.stringify(value ?? null);
  const inner = deeper(gaps);
  const items = isList
    ? value.map(item => valueText(item, inner))
    : Object.keys(value)
        .sort(byCodePoint)
        .map(key => JSON.stringify(key) + gaps.colon + valueText(value[key], inner));
  const [open, close] = isList ? '[]' : '{}';
  if (items.length === 0) return `${open}${close}`;
  return `${open}${inner.open}${items.join(inner.comma)}${inner.close}${close}`;
}

/** The gaps one level further in. */
function deeper(gaps: Gaps): Gaps {
  if (!gaps.open.includes('\n')) return gaps;
  const unit = gaps.open.slice(gaps.close.length) || '  ';
  return {
    ...gaps,
    open: gaps.open + unit,
    comma: gaps.comma + unit,
    close: gaps.open
  };
}
