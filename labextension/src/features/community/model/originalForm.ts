/** Builds the input of a node's original Node-RED form, and validates its output. */

import { isObject, textOf, type Entry, type Json } from '../../../model/entry.js';
import type { Palette } from '../../../model/palette.js';

/** Fields that the canvas owns; a form cannot change them. */
const PLACE = new Set(['id', 'type', 'z', 'g', 'x', 'y', 'wires', 'vgd', 'credentials']);

const TAB = 'original-form';

export interface FormInput {
  /** The node's package, then those of the config nodes that it can reference. */
  readonly packages: readonly string[];
  /** Built-in config types that it can reference. */
  readonly stubs: readonly string[];
  readonly entries: readonly Entry[];
}

export interface SavedEntry {
  readonly id: string;
  readonly type: string;
  readonly fields: Readonly<Record<string, Json>>;
  readonly secrets: Readonly<Record<string, string>>;
}

export function formInput(node: Entry, entries: readonly Entry[], palette: Palette): FormInput {
  const own = palette.get(node.type);
  const schema = JSON.stringify(own?.schema ?? {});
  const configs = [...palette.values()].filter(type => type.config);
  const named = configs.filter(({ type }) => schema.includes(JSON.stringify(type)));
  const packages = [...new Set([own, ...named].map(type => type?.package ?? ''))].filter(Boolean);
  const stubs = named.filter(type => !type.package).map(({ type }) => type);
  const types = configs.filter(type => packages.includes(type.package)).map(({ type }) => type);
  const others = entries.filter(
    ({ id, type }) => id !== node.id && (types.includes(type) || stubs.includes(type))
  );
  // put everything on one tab: the form needs no groups, subflows or wires
  const placed = own?.config ? { z: '' } : { z: TAB, g: '', x: 100, y: 100, wires: [] };
  return {
    packages,
    stubs,
    entries: [
      { id: TAB, type: 'tab' },
      ...others.map(entry => ({ ...entry, z: '' })),
      { ...node, ...placed }
    ]
  };
}

/** Filters a form's output to the edited node and the config nodes of the loaded packages. */
export function savedEntries(
  data: unknown,
  node: Entry,
  input: FormInput,
  palette: Palette,
  byId: ReadonlyMap<string, Entry>
): SavedEntry[] {
  return (Array.isArray(data) ? data : []).filter(isObject).flatMap(entry => {
    const [id, type] = [textOf(entry['id']), textOf(entry['type'])];
    const known = palette.get(type);
    const isConfig = known?.config === true && input.packages.includes(known.package);
    const typeBefore = id === node.id ? node.type : (byId.get(id)?.type ?? type);
    if (!id || type !== typeBefore || (id !== node.id && !isConfig)) return [];
    const fields = Object.entries(entry).filter(([key]) => !PLACE.has(key));
    const secrets = Object.entries(isObject(entry['credentials']) ? entry['credentials'] : {});
    return {
      id,
      type,
      fields: Object.fromEntries(fields) as Record<string, Json>,
      secrets: Object.fromEntries(secrets.map(([name, value]) => [name, textOf(value)]))
    };
  });
}
