/** Filters the debug panel's events by text, node and level. */

import { tabOf, type Entry } from '../../model/entry.js';
import type { RunEvent } from '../../model/frames.js';
import type { NumberedEvent } from '../../model/live.js';

export type EventLevel = 'message' | 'log' | 'warn' | 'error';

export const LEVELS: readonly { readonly id: EventLevel; readonly label: string }[] = [
  { id: 'message', label: 'Messages' },
  { id: 'log', label: 'Log' },
  { id: 'warn', label: 'Warnings' },
  { id: 'error', label: 'Errors' }
];

export interface DebugFilter {
  readonly text: string;
  /** `all`, `tab` (the one that is shown), `selected`, or the id of a node. */
  readonly nodes: string;
  /** Levels that are not shown. */
  readonly hidden: readonly EventLevel[];
}

export const NO_FILTER: DebugFilter = { text: '', nodes: 'all', hidden: [] };

/** The editor state that the filter depends on. */
export interface FilterScope {
  readonly selected: ReadonlySet<string>;
  readonly tab: string;
  readonly byId: ReadonlyMap<string, Entry>;
}

export function levelOf(event: RunEvent): EventLevel {
  if (event.kind !== 'log') return 'message';
  return event.level === 'warn' || event.level === 'error' ? event.level : 'log';
}

export function filterEvents(
  events: readonly NumberedEvent[],
  filter: DebugFilter,
  scope: FilterScope
): readonly NumberedEvent[] {
  const needle = filter.text.trim().toLowerCase();
  const matchesNode = nodeFilter(filter.nodes, scope);
  if (!needle && !matchesNode && filter.hidden.length === 0) return events;
  return events.filter(
    ({ event }) =>
      !filter.hidden.includes(levelOf(event)) &&
      (matchesNode?.(event.node) ?? true) &&
      (!needle || textOf(event, scope).includes(needle))
  );
}

/**
 * The filter after a click on the canvas: the clicked node if it has messages, or else all nodes. A
 * choice of tab or selection in the panel is preserved.
 */
export function filterOfClick(
  filter: DebugFilter,
  events: readonly NumberedEvent[],
  node: string
): DebugFilter {
  if (filter.nodes === 'selected' || filter.nodes === 'tab') return filter;
  const nodes = events.some(({ event }) => event.node === node) ? node : 'all';
  return nodes === filter.nodes ? filter : { ...filter, nodes };
}

function nodeFilter(nodes: string, scope: FilterScope): ((id: string) => boolean) | null {
  if (nodes === 'all' || (nodes === 'selected' && scope.selected.size === 0)) return null;
  if (nodes === 'selected') return id => scope.selected.has(id);
  if (nodes === 'tab') {
    return id => {
      const entry = scope.byId.get(id);
      return entry !== undefined && tabOf(entry) === scope.tab;
    };
  }
  return scope.byId.has(nodes) ? id => id === nodes : null; // a deleted node hides no others
}

/** Caches the search text of each event. */
const texts = new WeakMap<RunEvent, string>();

function textOf(event: RunEvent, scope: FilterScope): string {
  const known = texts.get(event);
  if (known !== undefined) return known;
  const name = scope.byId.get(event.node)?.['name'];
  const text = `${typeof name === 'string' ? name : ''} ${JSON.stringify(event)}`.toLowerCase();
  texts.set(event, text);
  return text;
}
