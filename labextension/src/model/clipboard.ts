/**
 * Copies and pastes entries in Node-RED's clipboard format, a JSON array. A copy includes the
 * config nodes and subflows that its entries depend on.
 */

import type { Point } from './geometry.js';
import { copies, type Origins } from './copy.js';
import { isConfig, isTab, tabOf, type Entry } from './entry.js';
import type { Box } from './groups.js';
import { secretsSet } from './secrets.js';
import { definitionOf, isSubflow } from './subflows.js';

export function clipboardText(entries: readonly Entry[]): string {
  return JSON.stringify(entries);
}

/** The chosen entries with the config nodes and subflows that they need; these come first. */
export function withDependencies(
  chosen: readonly Entry[],
  byId: ReadonlyMap<string, Entry>
): readonly Entry[] {
  const all = new Map(chosen.map(entry => [entry.id, entry]));
  const needed = new Map<string, Entry>();
  const take = (entry: Entry | undefined): void => {
    if (!entry || all.has(entry.id) || needed.has(entry.id)) return;
    needed.set(entry.id, entry);
    visit(entry);
  };
  const visit = (entry: Entry): void => {
    const definition = byId.get(definitionOf(entry));
    if (definition) {
      take(definition);
      for (const inner of byId.values()) if (tabOf(inner) === definition.id) take(inner);
    }
    for (const value of Object.values(entry)) {
      const named = typeof value === 'string' ? byId.get(value) : undefined;
      if (named && named.id !== entry.id && isConfig(named)) take(named);
    }
  };
  for (const entry of chosen) visit(entry);
  return [...needed.values(), ...chosen];
}

/**
 * The entries that a paste adds. Nodes get new IDs. Config nodes and subflows keep their IDs, and
 * are reused if the flow already has them.
 *
 * @param origins See `copies`.
 */
export function pasteInto(
  pasted: readonly Entry[],
  byId: ReadonlyMap<string, Entry>,
  tab: string,
  offset: Point,
  origins: Origins = new Map()
): Entry[] {
  const subflows = new Set(pasted.filter(isSubflow).map(entry => entry.id));
  const tabs = new Set(pasted.filter(isTab).map(entry => entry.id));
  const shared = (entry: Entry): boolean =>
    isSubflow(entry) || subflows.has(tabOf(entry)) || (isConfig(entry) && !tabs.has(tabOf(entry)));
  const added = pasted.filter(entry => {
    const within = subflows.has(tabOf(entry)) ? tabOf(entry) : entry.id;
    return shared(entry) && !byId.has(within) && !byId.has(entry.id);
  });
  const fresh = copies(
    pasted.filter(entry => !shared(entry)),
    tab,
    offset,
    byId,
    origins
  );
  for (const entry of added) if (secretsSet(entry).length > 0) origins.set(entry.id, entry.id);
  return [...added, ...fresh];
}

/**
 * The offset that centers pasted nodes on `at`. Without a point, they stay where they were copied
 * if that is visible, or else move to the center of the view.
 */
export function pasteOffset(copied: readonly Entry[], at: Point | null, visible: Box): Point {
  const subflows = new Set(copied.filter(isSubflow).map(({ id }) => id));
  const placed = copied.filter(entry => 'x' in entry && !subflows.has(tabOf(entry)));
  if (placed.length === 0 || copied.some(isTab)) return { x: 0, y: 0 };
  const span = (key: 'x' | 'y', size: 'w' | 'h'): [number, number] => {
    const ends = placed.map(entry => Number(entry[key]) + Number(entry[size] ?? 0));
    return [Math.min(...placed.map(entry => Number(entry[key]))), Math.max(...ends)];
  };
  const [[left, right], [top, bottom]] = [span('x', 'w'), span('y', 'h')];
  const inside =
    left > visible.x &&
    right < visible.x + visible.w &&
    top > visible.y &&
    bottom < visible.y + visible.h;
  const goal =
    at ?? (inside ? null : { x: visible.x + visible.w / 2, y: visible.y + visible.h / 2 });
  const snap = (value: number): number => Math.round(value / 10) * 10;
  if (!goal) return { x: 0, y: 0 };
  return { x: snap(goal.x - (left + right) / 2), y: snap(goal.y - (top + bottom) / 2) };
}
