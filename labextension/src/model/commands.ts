/** Basic edits of nodes, wires and tabs. Each runs inside `FlowStore.change`. */

import {
  newId,
  tabOf,
  wiresOf,
  type Entry,
  type Json,
  type JsonObject,
  type WireEnds
} from './entry.js';
import type { FlowWriter } from './flow.js';
import { listInputs, reorderingInputs, replaceInput } from './inputOrder.js';
import { countOutputs, type NodeType } from './palette.js';
import { changePortWire, endsOf, portsOf, removePorts } from './ports.js';
import type { Point } from './geometry.js';

/** A new entry of a type, with its defaults (a junction has none) and a list of wires per output. */
export function newEntry(type: NodeType, tab: string, at: Point, fields: JsonObject = {}): Entry {
  const defaults = type.type === 'junction' ? {} : withoutType(type.defaults);
  const base: Entry = { id: newId(), type: type.type, z: tab, ...defaults, ...fields };
  const wires = Array.from({ length: countOutputs(base, type) }, () => []);
  return { ...base, x: Math.round(at.x), y: Math.round(at.y), wires };
}

/** A new config node; it belongs to no tab. */
export function newConfig(type: NodeType): Entry {
  return { id: newId(), type: type.type, ...withoutType(type.defaults) };
}

function withoutType(defaults: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(defaults).filter(([key]) => key !== 'type' && key !== 'id')
  );
}

export function addEntries(writer: FlowWriter, entries: readonly Entry[]): void {
  for (const entry of entries) writer.add(entry);
}

/** Removes entries, and their ids from all wires, links, groups and catch scopes; also ports. */
export function removeEntries(writer: FlowWriter, ids: ReadonlySet<string>): void {
  removePorts(writer, ids);
  for (const entry of writer.entries()) {
    if (ids.has(entry.id)) continue;
    const fields = withoutIds(entry, ids);
    if (Object.keys(fields).length > 0) writer.update(entry.id, fields);
  }
  for (const id of ids) writer.remove(id);
}

function withoutIds(entry: Entry, ids: ReadonlySet<string>): Record<string, Json> {
  const fields: Record<string, Json> = {};
  const wires = wiresOf(entry);
  if (wires.some(port => port.some(id => ids.has(id)))) {
    fields['wires'] = wires.map(port => port.filter(id => !ids.has(id)));
  }
  if (entry.type === 'subflow') Object.assign(fields, portsWithoutIds(entry, ids));
  for (const key of ['links', 'scope', 'nodes', 'tools', 'order']) {
    const list = entry[key];
    if (Array.isArray(list) && list.some(id => typeof id === 'string' && ids.has(id))) {
      fields[key] = list.filter((id: Json) => typeof id !== 'string' || !ids.has(id));
    }
  }
  return fields;
}

/** The port fields of a subflow that change when these entries are removed. */
function portsWithoutIds(definition: Entry, ids: ReadonlySet<string>): Record<string, Json> {
  const fields: Record<string, Json> = {};
  for (const kind of ['in', 'out', 'status'] as const) {
    const ports = portsOf(definition, kind);
    if (!ports.some(port => endsOf(port).some(end => ids.has(end.id)))) continue;
    const updated = ports.map(port => ({
      ...port,
      wires: endsOf(port).flatMap(end =>
        ids.has(end.id) ? [] : kind === 'in' ? { id: end.id } : { ...end }
      )
    }));
    fields[kind] = kind === 'status' ? (updated[0] ?? null) : updated;
  }
  return fields;
}

export function moveEntries(writer: FlowWriter, places: ReadonlyMap<string, Point>): void {
  reorderingInputs(writer, () => {
    for (const [id, { x, y }] of places) writer.update(id, { x: Math.round(x), y: Math.round(y) });
  });
}

/** Sets fields of a node; wires of ports that it no longer has are dropped. */
export function setFields(
  writer: FlowWriter,
  id: string,
  fields: Readonly<Record<string, Json | undefined>>,
  type: NodeType | undefined
): void {
  writer.update(id, fields);
  const entry = writer.get(id);
  if (!entry || !type || !Array.isArray(entry['wires'])) return;
  const count = countOutputs(entry, type);
  const wires = wiresOf(entry);
  if (wires.length === count) return;
  writer.update(id, { wires: Array.from({ length: count }, (_, port) => wires[port] ?? []) });
}

export function addWire(writer: FlowWriter, ends: WireEnds): void {
  if (changePortWire(writer, ends, true)) return;
  const { source, port, target } = ends;
  const entry = writer.get(source);
  if (!entry) return;
  const wires = wiresOf(entry).map(targets => [...targets]);
  while (wires.length <= port) wires.push([]);
  if (wires[port]?.includes(target)) return;
  wires[port]?.push(target);
  writer.update(source, { wires });
}

export function removeWire(writer: FlowWriter, ends: WireEnds): void {
  if (changePortWire(writer, ends, false)) return;
  const { source, port, target } = ends;
  const entry = writer.get(source);
  if (!entry) return;
  const wires = wiresOf(entry).map((targets, index) =>
    index === port ? targets.filter(id => id !== target) : targets
  );
  writer.update(source, { wires });
}

/** Puts a node into a wire: source -> node -> target. */
export function spliceWire(writer: FlowWriter, wire: WireEnds, node: string): void {
  listInputs(writer, wire.target);
  removeWire(writer, wire);
  addWire(writer, { source: wire.source, port: wire.port, target: node });
  addWire(writer, { source: node, port: 0, target: wire.target });
  replaceInput(writer, wire.target, wire.source, [node]);
}

/** Node-RED's `d`: a disabled node is left out of the run. */
export function setDisabled(writer: FlowWriter, ids: Iterable<string>, disabled: boolean): void {
  for (const id of ids) writer.update(id, { d: disabled ? true : undefined });
}

export function addTab(writer: FlowWriter, label: string): string {
  const id = newId();
  writer.add({ id, type: 'tab', label, disabled: false, info: '' });
  return id;
}

/** Removes a tab and its contents. */
export function removeTab(writer: FlowWriter, tab: string): void {
  const ids = writer.entries().filter(entry => entry.id === tab || tabOf(entry) === tab);
  removeEntries(writer, new Set(ids.map(entry => entry.id)));
}
