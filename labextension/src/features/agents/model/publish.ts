/** Adds the offer and tool nodes that publish a tab or subflow ("Publish as"). */
// Python has the same rule in `vgd_kernel/features/agents/notebook/flow_methods.py`.

import { addWire, newEntry } from '../../../model/commands.js';
import type { Point } from '../../../model/geometry.js';
import {
  isTab,
  labelOf,
  newId,
  numberOf,
  tabOf,
  textOf,
  wiresOf,
  type Entry
} from '../../../model/entry.js';
import type { FlowWriter } from '../../../model/flow.js';
import { builtinName, builtinType, countInputs, type Palette } from '../../../model/palette.js';
import { portsOf } from '../../../model/ports.js';
import { isSubflow } from '../../../model/subflows.js';

export type OfferedProtocol = 'mcp' | 'a2a' | 'http';

const OFFERED = ['tool', 'offered resource', 'offered prompt'];
const LISTENERS = ['catch', 'status', 'complete'];
const STEP_X = 200;
const STEP_Y = 70;

/** The offer node of a tab or subflow, if it has one. */
export function offerOf(
  entries: readonly Entry[],
  palette: Palette,
  place: Entry
): Entry | undefined {
  const offers = entries.filter(entry => builtinType(palette, entry.type) === 'offer');
  const named = offers.find(entry => entry['name'] === labelOf(place));
  if (isSubflow(place)) return named;
  return offers.find(entry => tabOf(entry) === place.id && !isOfSubflow(entries, entry));
}

/** A subflow's offer and tool nodes are on a tab, and have the subflow's name. */
function isOfSubflow(entries: readonly Entry[], node: Entry): boolean {
  return entries.some(entry => isSubflow(entry) && labelOf(entry) === node['name']);
}

/**
 * Adds an offer, and a tool where the tab has none; returns the offer node.
 * `selected` may name the node that gets the calls. Throws before any change when that is unclear.
 */
export function addOffer(
  writer: FlowWriter,
  palette: Palette,
  place: Entry,
  protocol: OfferedProtocol,
  selected: ReadonlySet<string>
): Entry {
  const entries = writer.entries();
  const tab = isSubflow(place) ? (entries.find(isTab)?.id ?? '') : place.id;
  const nodes = entries.filter(entry => tabOf(entry) === tab && entry['d'] !== true);
  const about = { name: labelOf(place), description: textOf(place['info']) };
  const y = Math.max(0, ...nodes.map(entry => numberOf(entry['y']))) + STEP_Y;
  const add = (type: string, at: Point, fields: Partial<Entry>): Entry => {
    const known = palette.get(builtinName(palette, type));
    if (!known) throw new Error(`The palette has no ${type} node.`);
    const entry = { ...newEntry(known, tab, at), ...fields } as Entry;
    writer.add(entry);
    return entry;
  };

  const ofAgents = entries.flatMap(entry =>
    builtinType(palette, entry.type) === 'agent' ? entry['tools'] : []
  );
  let tools = nodes
    .filter(
      entry => OFFERED.includes(builtinType(palette, entry.type)) && !ofAgents.includes(entry.id)
    )
    .filter(entry => !isOfSubflow(entries, entry))
    .map(entry => entry.id);
  if (isSubflow(place) || tools.length === 0) {
    const { first, ends } = isSubflow(place)
      ? addInstance(writer, place, tab, y)
      : endsOfTab(nodes, palette, selected);
    const x = Math.max(120, numberOf(first['x']) - STEP_X);
    const tool = add('tool', { x, y }, { ...about, any_payload: true });
    addWire(writer, { source: tool.id, port: 0, target: first.id });
    if (ends.length > 0) {
      const right = Math.max(...ends.map(([end]) => numberOf(end['x']))) + STEP_X;
      const back = add('link out', { x: right, y }, { mode: 'return' });
      for (const [end, port] of ends) addWire(writer, { source: end.id, port, target: back.id });
    }
    tools = [tool.id];
  }
  const protocols = { mcp: false, [protocol]: true };
  return add('offer', { x: 120, y: y + STEP_Y }, { ...about, tools, ...protocols });
}

interface Ends {
  readonly first: Entry;
  /** The nodes and output ports that produce responses and are not wired to a return yet. */
  readonly ends: readonly (readonly [Entry, number])[];
}

function addInstance(writer: FlowWriter, subflow: Entry, tab: string, y: number): Ends {
  const outputs = portsOf(subflow, 'out');
  if (!tab || outputs.length === 0 || portsOf(subflow, 'in').length === 0) {
    throw new Error('The subflow needs an input and an output to be published.');
  }
  const wires = outputs.map(() => []);
  const first = { id: newId(), type: `subflow:${subflow.id}`, z: tab, x: 120 + STEP_X, y, wires };
  writer.add(first);
  return { first, ends: outputs.map((_, port) => [first, port] as const) };
}

function endsOfTab(nodes: readonly Entry[], palette: Palette, selected: ReadonlySet<string>): Ends {
  const works = (entry: Entry): boolean =>
    entry.type !== 'link in' &&
    wiresOf(entry).length > 0 &&
    countInputs(palette.get(entry.type)) > 0;
  const workers = new Map(nodes.filter(works).map(entry => [entry.id, entry]));
  const inner = nodes.filter(entry => workers.has(entry.id) || LISTENERS.includes(entry.type));
  const ofTools = nodes.filter(entry => OFFERED.includes(builtinType(palette, entry.type)));
  const fed = new Set([...inner, ...ofTools].flatMap(entry => wiresOf(entry).flat()));
  let starts = [...workers.values()].filter(entry => !fed.has(entry.id));
  if (starts.length !== 1) starts = [...workers.values()].filter(({ id }) => selected.has(id));
  const [first] = starts;
  if (!first || starts.length > 1) {
    throw new Error(
      'Could not determine the entry point. Select the node that should receive calls, then publish again.'
    );
  }
  const reached = new Set([first.id]);
  for (const id of reached) {
    for (const target of wiresOf(workers.get(id) ?? { id, type: '' }).flat()) reached.add(target);
  }
  const behind = nodes.filter(entry => reached.has(entry.id));
  if (behind.some(entry => entry['mode'] === 'return')) return { first, ends: [] };
  const ends = behind.flatMap(entry =>
    wiresOf(entry).flatMap((targets, port) =>
      targets.some(id => workers.has(id)) ? [] : [[entry, port] as const]
    )
  );
  return { first, ends };
}
