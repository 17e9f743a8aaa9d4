/** Compares two flows field by field. Mirrors `model/revisions/difference.py`. */

import { VERSION } from '../version.js';
import { canonicalKeys } from '../canonical.js';
import { sameJson, textOf, type Entry, type Json } from '../entry.js';
import { lineDifference, type Line } from './lines.js';

/** A field that is not the same; `before` or `after` is absent when the entry did not have it. */
export interface FieldDifference {
  readonly field: string;
  readonly before?: Json;
  readonly after?: Json;
  /** A line diff, if either string has several lines. */
  readonly lines?: readonly Line[];
}

/** `moved`: only the place or the size differs. */
export type DifferenceKind = 'added' | 'removed' | 'changed' | 'moved';

export interface EntryDifference {
  readonly id: string;
  readonly kind: DifferenceKind;
  readonly type: string;
  readonly name: string;
  readonly fields: readonly FieldDifference[];
}

const PLACES = new Set(['x', 'y', 'w', 'h']);

/** Lists the added, changed and moved entries in order, followed by the removed ones. */
export function differences(before: readonly Entry[], after: readonly Entry[]): EntryDifference[] {
  const old = new Map(before.map(entry => [entry.id, entry]));
  const fresh = new Set(after.map(entry => entry.id));
  const changes = after.flatMap(entry => entryDifference(old.get(entry.id), entry) ?? []);
  const removed = before.filter(entry => !fresh.has(entry.id));
  return [...changes, ...removed.map(entry => differenceOf(entry, 'removed'))];
}

function entryDifference(before: Entry | undefined, after: Entry): EntryDifference | null {
  if (!before) return differenceOf(after, 'added');
  if (before === after) return null;
  const keys = [...Object.keys(before), ...Object.keys(after)].filter(key => key !== VERSION);
  const fields = canonicalKeys(keys).flatMap(field => fieldDifference(field, before, after) ?? []);
  if (fields.length === 0) return null;
  return differenceOf(
    after,
    fields.every(({ field }) => PLACES.has(field)) ? 'moved' : 'changed',
    fields
  );
}

function fieldDifference(field: string, before: Entry, after: Entry): FieldDifference | null {
  const had = Object.hasOwn(before, field);
  const has = Object.hasOwn(after, field);
  const [one, other] = [before[field], after[field]];
  if (had === has && sameJson(one, other)) return null;
  const long = typeof one === 'string' && typeof other === 'string' && (one + other).includes('\n');
  return {
    field,
    ...(one === undefined ? {} : { before: one }),
    ...(other === undefined ? {} : { after: other }),
    ...(long ? { lines: lineDifference(one, other) } : {})
  };
}

function differenceOf(
  entry: Entry,
  kind: DifferenceKind,
  fields: readonly FieldDifference[] = []
): EntryDifference {
  const name = textOf(entry['name']) || textOf(entry['label']) || entry.type;
  return { id: entry.id, kind, type: entry.type, name, fields };
}
