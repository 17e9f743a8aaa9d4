/** Finds wires that two sides of a merge have replaced in different ways. Mirrors `wires.py`. */

import { textOf, type Entry, type Json } from '../entry.js';

type Side = ReadonlyMap<string, Entry>;
type Wire = readonly [source: string, port: number, target: string];

/** The nodes whose wires must come from one side as a whole. */
export function contested(base: Side, ours: Side, theirs: Side): Set<string> {
  const before = wiresIn(base);
  const sides = [ours, theirs].map(entries => {
    const wires = wiresIn(entries);
    return { entries, wires, added: [...wires].filter(([key]) => !before.has(key)) };
  });
  const ids = new Set<string>();
  for (const [key, [source, port, target]] of before) {
    if (sides.some(({ wires }) => wires.has(key))) continue;
    const replacements = sides.map(({ added }) =>
      added.filter(([, wire]) => (wire[0] === source && wire[1] === port) || wire[2] === target)
    );
    const [mine, other] = replacements.map(wires => String(wires.map(([each]) => each).sort()));
    // a side that only deleted an end of the wire has not put anything in its place
    const areReplaced = sides.every(
      ({ entries }, at) => replacements[at]?.length || (entries.has(source) && entries.has(target))
    );
    if (mine === other || !areReplaced) continue;
    ids.add(source);
    for (const [, [id]] of replacements.flat()) ids.add(id);
  }
  return ids;
}

function wiresIn(entries: Side): Map<string, Wire> {
  const wires = [...entries.values()].flatMap(entry =>
    listOf(entry['wires']).flatMap((targets, port) =>
      listOf(targets).map((target): Wire => [entry.id, port, textOf(target)])
    )
  );
  return new Map(wires.map(wire => [JSON.stringify(wire), wire]));
}

function listOf(value: Json | undefined): readonly Json[] {
  return Array.isArray(value) ? (value as readonly Json[]) : [];
}
