/** Finds the nodes of a loop. Mirrors `vgd_kernel/model/document/loops.py`. */

import { tabOf, wiresOf, type Entry } from '../../../model/entry.js';
import { builtinType, type Palette } from '../../../model/palette.js';
import { sendersOf } from '../../../model/senders.js';

export const ITEM_STATES = ['done', 'failed', 'running', 'canceled', 'waiting'] as const;

/** The start, and the nodes on its tab that follow it, up to and including *collect*. */
export function loopNodes(
  start: Entry,
  byId: ReadonlyMap<string, Entry>,
  palette: Palette
): Entry[] {
  const senders = sendersOf(byId);
  const linkIns = [...byId.values()].filter(({ type }) => type === 'link in');
  const nodes = new Set([start]);
  for (const entry of nodes) {
    if (builtinType(palette, entry.type) === 'collect') continue;
    const wired = wiresOf(entry).flatMap(port => port.flatMap(id => byId.get(id) ?? []));
    const linked = linkIns.filter(({ id }) => senders.get(id)?.has(entry.id));
    for (const next of [...wired, ...linked]) if (next['d'] !== true) nodes.add(next);
  }
  return [...nodes].filter(entry => tabOf(entry) === tabOf(start));
}

/** Whether a node's output is that of one item. */
export function isInLoop(id: string, byId: ReadonlyMap<string, Entry>, palette: Palette): boolean {
  const typeOf = (entry: Entry): string => builtinType(palette, entry.type);
  return [...byId.values()]
    .filter(entry => typeOf(entry) === 'for each')
    .flatMap(start => loopNodes(start, byId, palette))
    .some(entry => entry.id === id && typeOf(entry) !== 'collect');
}
