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
    for (const named of referencesOf(byId.get(id))) {
      const target = byId.get(named);
      if (!target || ids.has(named) || !isDependency(target)) continue;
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
function isDependency(entry: Entry): boolean {
  return (
    entry.type === 'subflow' || (!isTab(entry) && entry.type !== 'group' && !('wires' in entry))
  );
}

/** All strings in an entry that may be IDs, except wires, links, tab and group. */
function referencesOf(entry: Entry | undefined): string[] {
  const ids: string[] = [];
  const visit = (value: unknown): void => {
    if (typeof value === 'string') ids.push(value);
    else if (Array.isArray(value)) value.forEach(visit);
    else if (isObject(value)) Object.values(value).forEach(visit);
  };
  for (const [key, value] of Object.entries(entry ?? {})) {
    if (key === 'type' && typeof value === 'string' && value.startsWith('subflow:')) {
      ids.push(value.slice('subflow:'.length));
    } else if (!['id', 'type', 'wires', 'z', 'g', 'links'].includes(key)) visit(value);
  }
  return ids;
}

/** Secrets are never exported, including plaintext ones from older files. */
function withoutCredentials(entry: Entry): Entry {
  if (!('credentials' in entry)) return entry;
  return Object.fromEntries(
    Object.entries(entry).filter(([key]) => key !== 'credentials')
  ) as Entry;
}

export function exportText(entries: readonly Entry[], pretty: boolean): string {
  const exported = entries.map(withoutCredentials);
  return pretty ? canonicalText(exported) : JSON.stringify(exported);
}
