/**
 * Parses, previews and imports Node-RED JSON or a snippet.
 *
 * An entry whose ID is already in the flow is copied with a new ID, replaces the existing entry or
 * is skipped. Config nodes that differ only in their ID can be shared.
 */

import { isConfig } from './configs.js';
import {
  isObject,
  isPlaced,
  isTab,
  newId,
  sameJson,
  tabOf,
  textOf,
  type Entry,
  type Json
} from './entry.js';
import type { FlowWriter } from './flow.js';
import { missingTypes } from './packages.js';
import type { Palette } from './palette.js';
import { FlowSyntaxError, parseEntries } from './parse.js';
import { reasonOf } from './reason.js';
import { withoutMarks } from './secrets.js';
import { fromSnippet, isSnippet } from './snippet.js';

export type Choice = 'copy' | 'replace' | 'skip';

/** An imported entry and the existing entry that it conflicts with. */
export interface Clash {
  readonly entry: Entry;
  readonly old: Entry;
  /** `id` for the same ID, or `same` for an identical config node with another ID. */
  readonly kind: 'id' | 'same';
}

export interface Preview {
  readonly entries: readonly Entry[];
  readonly tabs: number;
  readonly nodes: number;
  readonly configs: number;
  readonly subflows: number;
  readonly clashes: readonly Clash[];
  /** Types that are not installed, with the package that has them ('': not known). */
  readonly unknown: ReadonlyMap<string, string>;
  /** Entries that bring secrets in clear text. */
  readonly secrets: readonly Entry[];
}

/** Parses pasted, dropped or uploaded text. Throws `FlowSyntaxError` if it is not a flow. */
export async function readFlowText(text: string): Promise<Entry[]> {
  if (isSnippet(text)) return await fromSnippet(text);
  const start = (FENCED.exec(text)?.[1] ?? text).trim();
  if (start === '') throw new FlowSyntaxError('There is nothing to import yet.');
  if (!start.startsWith('[') && !start.startsWith('{')) {
    throw new FlowSyntaxError(
      `This is not a flow: it starts with “${start.slice(0, 20)}”. Paste Node-RED JSON, which ` +
        'starts with “[”, or a snippet, which starts with “vgd1:”.'
    );
  }
  const entries = readEntries(start);
  if (entries.length === 0)
    throw new FlowSyntaxError('The flow is empty, so there is nothing to import.');
  return entries;
}

/** JSON between fences, as in chats and forums. */
const FENCED = /```\w*\s+([[{][^]*?)```/;

function readEntries(text: string): Entry[] {
  try {
    return parseEntries(text);
  } catch (error) {
    try {
      return parseEntries(`[${text.replace(/,$/, '')}]`); // nodes that were copied out of a file
    } catch {
      throw new FlowSyntaxError(`This is not a flow: ${reasonOf(error)}`);
    }
  }
}

export function previewOf(
  entries: readonly Entry[],
  byId: ReadonlyMap<string, Entry>,
  palette: Palette
): Preview {
  const configs = entries.filter(entry => isConfig(entry, palette));
  const present = [...byId.values()].filter(entry => isConfig(entry, palette));
  const clashes = entries.flatMap((entry): Clash[] => {
    const old = byId.get(entry.id);
    if (old) return [{ entry, old, kind: 'id' }];
    const same = configs.includes(entry)
      ? present.find(other => sameJson({ ...other, id: '' }, { ...entry, id: '' }))
      : undefined;
    return same ? [{ entry, old: same, kind: 'same' }] : [];
  });
  return {
    entries,
    tabs: entries.filter(isTab).length,
    subflows: entries.filter(({ type }) => type === 'subflow').length,
    configs: configs.length,
    nodes: entries.filter(entry => Array.isArray(entry['wires'])).length,
    clashes,
    unknown: missingTypes(entries, palette),
    secrets: entries.filter(entry => isObject(entry['credentials']))
  };
}

/**
 * Adds entries to a flow, and returns their final IDs in order.
 *
 * @param tab The tab for entries whose tab is not imported. If empty, a tab named `label` is added.
 * @param choices The action for each conflict, by imported ID. The default is to import a copy, but
 *   to skip an identical config node.
 */
export function importEntries(
  writer: FlowWriter,
  preview: Preview,
  tab: string,
  choices: ReadonlyMap<string, Choice>,
  label = 'Imported'
): string[] {
  const ids = new Map<string, string>();
  const skipped = new Set<string>();
  for (const { entry, old, kind } of preview.clashes) {
    const choice = choices.get(entry.id) ?? (kind === 'same' ? 'skip' : 'copy');
    if (choice === 'copy') ids.set(entry.id, newId());
    else {
      ids.set(entry.id, old.id);
      if (choice === 'skip') skipped.add(entry.id);
    }
  }
  const incoming = preview.entries.filter(entry => !skipped.has(entry.id));
  const owners = new Set(preview.entries.map(({ id }) => id));
  let targetTab = tab;
  const orphans = incoming.filter(entry => tabOf(entry) !== '' && !owners.has(tabOf(entry)));
  if (targetTab === '' && orphans.length > 0) {
    targetTab = newId();
    writer.add({ id: targetTab, type: 'tab', label, disabled: false, info: '' });
  }
  const fresh = orphans.filter(({ id }) => !writer.get(ids.get(id) ?? id));
  const down = offsetBelow(
    fresh,
    writer.entries().filter(entry => tabOf(entry) === targetTab)
  );
  for (const entry of incoming) {
    const copy = renamed(entry, ids);
    const imported = ids.has(entry.id) ? withoutMarks(copy) : copy;
    const placed = fresh.includes(entry) ? { ...imported, ...lower(imported, down) } : imported;
    const moved = orphans.includes(entry) ? { ...placed, z: targetTab } : placed;
    if (writer.get(moved.id)) {
      const old = writer.get(moved.id) ?? moved;
      const gone = Object.keys(old).filter(key => !(key in moved));
      writer.update(moved.id, {
        ...moved,
        ...Object.fromEntries(gone.map(key => [key, undefined]))
      });
    } else writer.add(moved);
  }
  return incoming.map(entry => ids.get(entry.id) ?? entry.id);
}

/** The vertical offset that keeps imported entries from overlapping existing ones. */
function offsetBelow(incoming: readonly Entry[], existing: readonly Entry[]): number {
  const places = (entries: readonly Entry[]): { x: number; y: number }[] =>
    entries.filter(isPlaced).map(entry => ({ x: Number(entry['x']), y: Number(entry['y']) }));
  const [next, old] = [places(incoming), places(existing)];
  const meets = next.some(a =>
    old.some(b => Math.abs(a.x - b.x) < NODE.width && Math.abs(a.y - b.y) < NODE.height)
  );
  if (!meets) return 0;
  const lowest = old.reduce((most, { y }) => Math.max(most, y), -Infinity);
  const highest = next.reduce((least, { y }) => Math.min(least, y), Infinity);
  return Math.ceil((lowest - highest + 2 * NODE.height) / 20) * 20;
}

const NODE = { width: 120, height: 40 };

function lower(entry: Entry, by: number): { readonly y?: number } {
  return by !== 0 && typeof entry['y'] === 'number' ? { y: entry['y'] + by } : {};
}

/** Replaces old IDs with new ones in all fields of an entry. */
function renamed(entry: Entry, ids: ReadonlyMap<string, string>): Entry {
  if (ids.size === 0) return entry;
  const change = (value: Json): Json => {
    if (typeof value === 'string') {
      if (value.startsWith('subflow:')) {
        const id = ids.get(value.slice('subflow:'.length));
        return id === undefined ? value : `subflow:${id}`;
      }
      return ids.get(value) ?? value;
    }
    if (Array.isArray(value)) return value.map(change);
    if (isObject(value)) {
      return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, change(item)]));
    }
    return value;
  };
  return change(entry) as Entry;
}

/** The secrets that an entry brings in clear text: name and text. */
export function secretsOf(entry: Entry): [string, string][] {
  const data = entry['credentials'];
  if (!isObject(data)) return [];
  const map = isObject(data['map']) ? data['map'] : data;
  return Object.entries(map).flatMap(([name, value]) => {
    const text = textOf(value);
    return text && text !== '__PWRD__' ? [[name, text] as [string, string]] : [];
  });
}
