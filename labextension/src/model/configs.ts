/** Lists config nodes, labels them and finds the nodes that use them. */

import { isObject, labelOf, textOf, type Entry } from './entry.js';
import { listedName, type NodeType, type Palette } from './palette.js';

/** Fields that label an unnamed config node, in order of preference. */
const LABEL_FIELDS = ['model', 'broker', 'url', 'path', 'host', 'server', 'servername', 'cert'];

const STRUCTURE = new Set(['tab', 'group', 'subflow', 'junction', 'comment']);

/** Whether an entry is a config node. For an unknown type: whether it has no position. */
export function isConfig(entry: Entry, palette: Palette): boolean {
  if (STRUCTURE.has(entry.type) || entry.type.startsWith('subflow:')) return false;
  const type = palette.get(entry.type);
  return type ? type.config : typeof entry['x'] !== 'number' || typeof entry['y'] !== 'number';
}

export function configsOf(entries: readonly Entry[], palette: Palette, type: string): Entry[] {
  return entries.filter(entry => listedName(palette, entry.type) === type);
}

/** `broker.example:1883`, a name, or the type. */
export function configLabel(entry: Entry, type: NodeType | undefined): string {
  const name = textOf(entry['name']);
  if (name) return name;
  const label = LABEL_FIELDS.map(key => textOf(entry[key])).find(Boolean) ?? '';
  const port = textOf(entry['port']);
  if (label) return port ? `${label}:${port}` : label;
  return labelOf(entry, type?.label);
}

/** Maps each of the IDs to the entries that refer to it. */
export function usersOf(
  entries: readonly Entry[],
  ids: ReadonlySet<string>
): ReadonlyMap<string, readonly Entry[]> {
  const users = new Map<string, Entry[]>();
  for (const entry of entries) {
    const named = new Set<string>();
    const visit = (value: unknown): void => {
      if (typeof value === 'string') {
        if (ids.has(value) && value !== entry.id) named.add(value);
      } else if (Array.isArray(value)) value.forEach(visit);
      else if (isObject(value)) Object.values(value).forEach(visit);
    };
    for (const [key, value] of Object.entries(entry)) {
      if (key !== 'id' && key !== 'wires' && key !== 'z' && key !== 'g') visit(value);
    }
    for (const id of named) users.set(id, [...(users.get(id) ?? []), entry]);
  }
  return users;
}
