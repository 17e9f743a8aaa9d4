/** Selects the entries of an export and serializes them without credentials. */

import { canonicalText } from './canonical.js';
import { isObject, isTab, tabOf, type Entry } from './entry.js';

export type Part = 'selection' | 'tab' | 'all';

/**
 * The entries of a part of a flow, with the config nodes and subflows that they name.
 *
 * @param tab Id of the tab for the part `tab`.
 */
export function partOf(
  entries: readonly Entry[],
  part: Part,
  selected: ReadonlySet<string>,
  tab: string
): Entry[] {
  if (part === 'all') return [...entries];
  const ids = new Set(
    entries
      .filter(entry =>
        part === 'selection' ? selected.has(entry.id) : entry.id === tab || tabOf(entry) === tab
      )
      .map(({ id }) => id)
  );
  const byId = new Map(entries.map(entry => [entry.id, entry]));
  const queue = [...ids];
  for (let id = queue.pop(); id !== undefined; id = queue.pop()) {
    for (const named of namedBy(byId.get(id))) {
      const target = byId.get(named);
      if (!target || ids.has(named) || !goesAlong(target)) continue;
      const inside = target.type === 'subflow' ? entries.filter(e => tabOf(e) === named) : [];
      for (const entry of [target, ...inside]) {
        ids.add(entry.id);
        queue.push(entry.id);
      }
    }
  }
  return entries.filter(({ id }) => ids.has(id)).map(withoutCredentials);
}

/** Whether an entry is exported with those that refer to it: config nodes and subflows are. */
function goesAlong(entry: Entry): boolean {
  return (
    entry.type === 'subflow' || (!isTab(entry) && entry.type !== 'group' && !('wires' in entry))
  );
}

/** All strings in an entry that may be IDs, except wires, links, tab and group. */
function namedBy(entry: Entry | undefined): string[] {
  const found: string[] = [];
  const look = (value: unknown): void => {
    if (typeof value === 'string') found.push(value);
    else if (Array.isArray(value)) value.forEach(look);
    else if (isObject(value)) Object.values(value).forEach(look);
  };
  for (const [key, value] of Object.entries(entry ?? {})) {
    if (key === 'type' && typeof value === 'string' && value.startsWith('subflow:')) {
      found.push(value.slice('subflow:'.length));
    } else if (!['id', 'type', 'wires', 'z', 'g', 'links'].includes(key)) look(value);
  }
  return found;
}

/** Secrets are never exported, including plaintext ones from older files. */
function withoutCredentials(entry: Entry): Entry {
  if (!('credentials' in entry)) return entry;
  return Object.fromEntries(
    Object.entries(entry).filter(([key]) => key !== 'credentials')
  ) as Entry;
}

export function exportText(entries: readonly Entry[], pretty: boolean): string {
  const kept = entries.map(withoutCredentials);
  return pretty ? canonicalText(kept) : JSON.stringify(kept);
}
