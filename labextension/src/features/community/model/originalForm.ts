/** What goes into a node's original form, and what of its answer may enter the flow. */

import { isObject, textOf, type Entry, type Json } from '../../../model/entry.js';
import type { Palette } from '../../../model/palette.js';

/** What the canvas says of an entry; a form has no say in it. */
const PLACE = new Set(['id', 'type', 'z', 'g', 'x', 'y', 'wires', 'vgd', 'credentials']);

const TAB = 'original-form';

export interface FormInput {
  /** The node's own first, then those of the config nodes that it can name. */
  readonly packages: readonly string[];
  /** Config types that it can name and that are ours. */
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
  // all stand alone on one tab: groups, subflows and wires are not the form's business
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

/** Of what a form answers: the edited node, and config nodes of the packages that it has loaded. */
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
