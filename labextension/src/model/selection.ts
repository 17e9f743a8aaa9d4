/** Expands a selection to connected nodes or to nodes of the same type. */

import type { Entry, WireEnds } from './entry.js';

export type Direction = 'up' | 'down' | 'both';

/** The ids and all that wires lead to from them: against the wires, along them, or both. */
export function connected(
  ids: Iterable<string>,
  wires: readonly WireEnds[],
  direction: Direction
): Set<string> {
  const next = new Map<string, string[]>();
  const link = (from: string, to: string): void => {
    next.set(from, [...(next.get(from) ?? []), to]);
  };
  for (const { source, target } of wires) {
    if (direction !== 'up') link(source, target);
    if (direction !== 'down') link(target, source);
  }
  const reached = new Set(ids);
  for (const id of reached) for (const other of next.get(id) ?? []) reached.add(other);
  return reached;
}

/** Nodes of the same types as those chosen. */
export function ofSameType(ids: ReadonlySet<string>, entries: readonly Entry[]): Set<string> {
  const types = new Set(entries.flatMap(entry => (ids.has(entry.id) ? [entry.type] : [])));
  return new Set(entries.flatMap(entry => (types.has(entry.type) ? [entry.id] : [])));
}
