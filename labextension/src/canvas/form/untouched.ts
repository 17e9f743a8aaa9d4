/** Tracks newly added nodes, whose problems are hidden until they are edited or the flow runs. */

import type { FlowStore } from '../../model/flow.js';

const byStore = new WeakMap<FlowStore, Set<string>>();

export function untouchedNodes(store: FlowStore): Set<string> {
  const ids = byStore.get(store) ?? new Set<string>();
  byStore.set(store, ids);
  return ids;
}

/** The field that remains to be filled in, by the ID of a node whose form is about to open. */
export const firstFields = new Map<string, string>();
