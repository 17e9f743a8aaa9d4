/** Checks whether a node is downstream of other nodes. */

import { wiresOf, type Entry } from './entry.js';

/**
 * Returns whether one of the sources is the target, or reaches it over wires and links.
 * A node inside a subflow (`INSTANCE-INNER`) counts as its instance.
 */
export function leadsTo(
  byId: ReadonlyMap<string, Entry>,
  sources: readonly string[],
  target: string
): boolean {
  const reached = new Set(sources);
  for (const { id, type } of byId.values()) {
    if (type.startsWith('subflow:') && sources.some(each => each.startsWith(`${id}-`))) {
      reached.add(id);
    }
  }
  for (const id of reached) {
    if (id === target) return true;
    const entry = byId.get(id);
    if (!entry) continue;
    const links: unknown = entry.type === 'link out' ? entry['links'] : null;
    for (const next of wiresOf(entry).flat()) reached.add(next);
    for (const next of Array.isArray(links) ? links : []) reached.add(String(next));
  }
  return false;
}
