/** Recognizes table steps and table flows by what the node types declare. */

import { isPlaced, type Entry } from './entry.js';
import type { NodeType, Palette } from './palette.js';
import { resolve } from './portTypes.js';

/** The type of payload that a node is made for, which it declares first. */
export function mainPayload(
  type: NodeType | undefined,
  side: 'accepts' | 'gives'
): string | undefined {
  return type && resolve(type.ports[side], type.defaults).get('payload')?.[0];
}

/** Whether the flow has a table, and at least half of its nodes read, change or show tables. */
export function isTableFlow(entries: readonly Entry[], palette: Palette): boolean {
  const types = entries.filter(isPlaced).map(entry => palette.get(entry.type));
  const tableTypes = types.filter(type => type?.previews);
  const hasTable = tableTypes.some(type => mainPayload(type, 'gives') === 'table');
  return hasTable && tableTypes.length * 2 >= types.length;
}
