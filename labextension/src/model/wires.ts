/** Lists the wires of a tab or subflow (ports included), or those that cross a set of nodes. */

import { tabOf, wiresOf, type Entry, type WireEnds } from './entry.js';
import { portEntries, wiresInto } from './ports.js';

export function wireId({ source, port, target }: WireEnds): string {
  return `${source}/${port}/${target}`;
}

export function wiresOn(entries: readonly Entry[], tab: string): WireEnds[] {
  const definition = entries.find(entry => entry.id === tab && entry.type === 'subflow');
  const shown = entries.filter(entry => tabOf(entry) === tab);
  return [...shown, ...(definition ? portEntries(definition) : [])].flatMap(entry => [
    ...wiresOf(entry).flatMap((targets, port) =>
      targets.map(target => ({ source: entry.id, port, target }))
    ),
    ...wiresInto(entry)
  ]);
}

/** Wires that cross the border of a set of nodes, from outside in and from inside out. */
export function crossing(
  wires: readonly WireEnds[],
  inside: ReadonlySet<string>
): { readonly entering: WireEnds[]; readonly leaving: WireEnds[] } {
  const is = (id: string): boolean => inside.has(id);
  return {
    entering: wires.filter(({ source, target }) => !is(source) && is(target)),
    leaving: wires.filter(({ source, target }) => is(source) && !is(target))
  };
}
