/** The edits that resolve a step's refusal; see `vgd_kernel/features/tables/refusal.py`. */

import { isObject, type Json, type JsonObject } from '../../../model/entry.js';
import type { JoinInput } from '../../../model/joinInputs.js';

export interface Remedy {
  readonly label: string;
  /** The same edit in Python. */
  readonly code: string;
  /** The values by field name or path. */
  readonly fields: JsonObject;
  /** The type of the earlier nodes that get the fields instead of the failed one. */
  readonly upstream: string;
  /** The type of a step with these fields, which goes before the failed one. */
  readonly insert: string;
}

export interface Refusal {
  readonly remedies: readonly Remedy[];
  /** The number of rows that have caused it. */
  readonly rows: number;
  /** The column with the bad cells; empty if whole rows are bad. */
  readonly column: string;
  /** The input of a join that has these rows. */
  readonly input: JoinInput | '';
}

/** Returns the whole fields of a node that a remedy changes. */
export function remedyFields(remedy: Pick<Remedy, 'fields'>, current: JsonObject): JsonObject {
  const changed: Record<string, Json> = {};
  for (const [path, value] of Object.entries(remedy.fields)) {
    const [name = '', ...rest] = path.split('.');
    changed[name] = withValue(changed[name] ?? current[name], rest, value);
  }
  return changed;
}

/** Puts a value at a path. A list is added to the list that is there. */
function withValue(old: Json | undefined, [key, ...rest]: readonly string[], value: Json): Json {
  const items = Array.isArray(old) ? [...(old as readonly Json[])] : [];
  if (key === undefined) {
    if (!Array.isArray(value)) return value;
    const known = new Set(items.map(item => JSON.stringify(item)));
    return [...items, ...(value as readonly Json[]).filter(it => !known.has(JSON.stringify(it)))];
  }
  if (!isObject(old) && /^\d+$/.test(key)) {
    items[Number(key)] = withValue(items[Number(key)], rest, value);
    return items;
  }
  const fields = isObject(old) ? old : {};
  return { ...fields, [key]: withValue(fields[key], rest, value) };
}
