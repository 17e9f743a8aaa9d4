/**
 * Recognizes `notebook variable` nodes, and adds the kernel's snapshots of their values. See
 * `vgd_kernel/toolkit/runtime/notebook_variables.py`.
 */

import { isObject, textOf, type Entry, type Json } from './entry.js';

export const VARIABLE_TYPE = 'notebook variable';

export function isVariable({ type }: Entry): boolean {
  return type === VARIABLE_TYPE || type === `vgd:${VARIABLE_TYPE}`;
}

/** Entries with the snapshots that the kernel has taken, which come by node id. */
export function withSnapshots(entries: readonly Entry[], snapshots: Json): Entry[] {
  const byId = isObject(snapshots) ? snapshots : {};
  return entries.map(entry =>
    entry.id in byId ? { ...entry, snapshot: textOf(byId[entry.id]) } : entry
  );
}
