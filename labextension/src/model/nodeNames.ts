/** Replaces IDs with node names in diffs. Mirrors `vgd_kernel/model/revisions/difference.py`. */

import { isObject, isTab, textOf, type Entry, type Json } from './entry.js';
import { nodeLabel } from './labels.js';
import type { Palette } from './palette.js';

/** Part of every id that an editor makes up. */
const GENERATED = /[0-9a-f]{8}|[0-9a-f]{5}\.[0-9a-f]{3}/;

const ID_FIELDS = new Set('wires z g links scope nodes tools in out status'.split(' '));

export type Naming = (field: string, value: Json | undefined) => Json | undefined;

/** Returns a function that replaces the ids in a field's value by the names of their entries. */
export function namingOf(entries: readonly Entry[], palette?: Palette): Naming {
  const byId = new Map(entries.map(entry => [entry.id, entry]));
  const labelOf = (entry: Entry): string => {
    const type = 'wires' in entry ? palette?.get(entry.type) : undefined;
    return type ? nodeLabel(entry, type) : '';
  };
  const nameOf = (entry: Entry): string =>
    textOf(entry['name']) ||
    textOf(entry['label']) ||
    labelOf(entry) ||
    (GENERATED.test(entry.id) ? entry.type : entry.id);
  const counts = new Map<string, number>();
  for (const name of [...byId.values()].map(nameOf)) counts.set(name, (counts.get(name) ?? 0) + 1);
  const named = (field: string, value: Json): Json => {
    if (Array.isArray(value)) return value.map((item: Json) => named(field, item));
    if (isObject(value)) {
      const pairs = Object.entries(value).map(([key, item]) => [key, named(field, item)]);
      return Object.fromEntries(pairs) as Json;
    }
    if (typeof value !== 'string' || field === 'name' || field === 'label') return value;
    const entry = byId.get(field === 'type' ? value.replace(/^subflow:/, '') : value);
    if (!entry || (field === 'type' && entry.id === value)) return value;
    const isConfig = !('x' in entry || 'wires' in entry) && !isTab(entry);
    if (!ID_FIELDS.has(field) && !isConfig && !GENERATED.test(value)) return value;
    const name = nameOf(entry);
    return counts.get(name) === 1 || name === entry.id ? name : `${name} (${entry.id})`;
  };
  return (field, value) => (value === undefined ? value : named(field, value));
}
