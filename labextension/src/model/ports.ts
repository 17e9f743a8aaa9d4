/**
 * Reads, adds, moves, wires and removes the ports of a subflow, which its `subflow` entry lists:
 *
 * - `in: [{x, y, wires: [{id}]}]`: at most one; wires lead to nodes of the subflow
 * - `out: [{x, y, wires: [{id, port}]}]`: wires come from outputs of nodes of the subflow
 * - `status: {x, y, wires: [{id, port}]}`
 *
 * The canvas draws a port like a node, with an ID such as `SUBFLOW:in:0`. Node-RED stores a wire
 * from the input straight to an output under the ID of the subflow itself.
 */

import type { Point } from './geometry.js';
import { isObject, textOf, type Entry, type Json, type WireEnds } from './entry.js';
import type { FlowWriter } from './flow.js';
import { Refusal } from './refusal.js';

export type PortKind = 'in' | 'out' | 'status';

export interface Port {
  readonly subflow: string;
  readonly kind: PortKind;
  readonly index: number;
}

interface End {
  readonly id: string;
  readonly port: number;
}

type Raw = Readonly<Record<string, Json>>;

const ID = /^(.+):(in|out|status):(\d+)$/;

/** Node-RED's places of new ports. */
const PLACES: Readonly<Record<PortKind, Point>> = {
  in: { x: 60, y: 40 },
  out: { x: 500, y: 40 },
  status: { x: 500, y: 220 }
};

export function portId({ subflow, kind, index }: Port): string {
  return `${subflow}:${kind}:${index}`;
}

export function parsePort(id: string): Port | null {
  const [, subflow, kind, index] = ID.exec(id) ?? [];
  if (subflow === undefined) return null;
  return { subflow, kind: kind as PortKind, index: Number(index) };
}

export function isPort(id: string): boolean {
  return ID.test(id);
}

/** The ports of one kind in a definition. Malformed ones are ignored. */
export function portsOf(definition: Entry, kind: PortKind): readonly Raw[] {
  const value = definition[kind];
  if (kind === 'status') return isObject(value) ? [value] : [];
  return Array.isArray(value) ? (value.filter(isObject) as Raw[]) : [];
}

/** Where the wires of a port of the definition lead to, or come from. */
export function endsOf(port: Raw): readonly End[] {
  const wires = port['wires'];
  if (!Array.isArray(wires)) return [];
  return wires
    .filter(isObject)
    .filter(wire => typeof wire['id'] === 'string')
    .map(wire => ({ id: String(wire['id']), port: Number(wire['port']) || 0 }));
}

/** The ports as entries to draw: inputs have wires, outputs and the status port have none. */
export function portEntries(definition: Entry): Entry[] {
  return (['in', 'out', 'status'] as const).flatMap(kind =>
    portsOf(definition, kind).map((port, index) => {
      const id = portId({ subflow: definition.id, kind, index });
      const { x, y } = PLACES[kind];
      return {
        id,
        type: `subflow ${kind}`,
        z: definition.id,
        name: labelOfPort(definition, kind, index),
        x: Number(port['x'] ?? x),
        y: Number(port['y'] ?? y + 60 * index),
        ...(kind === 'in'
          ? { wires: [endsOf(port).map(end => end.id)] }
          : { sources: port['wires'] ?? [] })
      };
    })
  );
}

function labelOfPort(definition: Entry, kind: PortKind, index: number): string {
  if (kind === 'status') return 'Status';
  const labels = definition[kind === 'in' ? 'inputLabels' : 'outputLabels'];
  const own = Array.isArray(labels) ? textOf(labels[index] as Json) : '';
  return own || (kind === 'in' ? 'Input' : `Output ${index + 1}`);
}

/** The wires that lead to an output or to the status port, given as an entry to draw. */
export function wiresInto(entry: Entry): WireEnds[] {
  const at = parsePort(entry.id);
  if (!at || at.kind === 'in') return [];
  return endsOf({ wires: entry['sources'] ?? [] }).map(({ id, port }): WireEnds => {
    if (id !== at.subflow) return { source: id, port, target: entry.id };
    const source = portId({ subflow: id, kind: 'in', index: port });
    return { source, port: 0, target: entry.id };
  });
}

/** Adds or removes a wire that begins or ends at a port of the subflow; false: it is no such wire. */
export function changePortWire(writer: FlowWriter, ends: WireEnds, add: boolean): boolean {
  const source = parsePort(ends.source);
  const target = parsePort(ends.target);
  const at = target ?? source;
  if (!at) return false;
  const definition = writer.get(at.subflow);
  if (!definition) return true;
  let end: End = { id: ends.source, port: ends.port };
  if (target && source) end = { id: at.subflow, port: source.index };
  else if (source) end = { id: ends.target, port: 0 };
  updatePort(writer, definition, at, port => {
    const others = endsOf(port).filter(old => old.id !== end.id || old.port !== end.port);
    const updated = add ? [...others, end] : others;
    return {
      ...port,
      wires: updated.map(({ id, port }) => (at.kind === 'in' ? { id } : { id, port }))
    };
  });
  return true;
}

export function movePort(writer: FlowWriter, id: string, { x, y }: Point): void {
  const at = parsePort(id);
  const definition = at ? writer.get(at.subflow) : undefined;
  if (!at || !definition) return;
  updatePort(writer, definition, at, port => ({ ...port, x: Math.round(x), y: Math.round(y) }));
}

function updatePort(
  writer: FlowWriter,
  definition: Entry,
  { kind, index }: Port,
  update: (port: Raw) => Raw
): void {
  const ports = portsOf(definition, kind).map((port, at) => (at === index ? update(port) : port));
  writer.update(definition.id, { [kind]: kind === 'status' ? (ports[0] ?? null) : ports });
}

/** Adds a port and returns its ID. A subflow has at most one input and one status port. */
export function addPort(writer: FlowWriter, subflow: string, kind: PortKind): string {
  const definition = writer.get(subflow);
  if (!definition) throw new Refusal('The subflow no longer exists.');
  const ports = portsOf(definition, kind);
  if (kind !== 'out' && ports.length > 0) {
    throw new Refusal(`The subflow already has its ${kind === 'in' ? 'input' : 'status output'}.`);
  }
  const index = ports.length;
  const { x, y } = PLACES[kind];
  const port: Raw = { x, y: y + 60 * index, wires: [] };
  writer.update(subflow, { [kind]: kind === 'status' ? port : [...ports, port] });
  return portId({ subflow, kind, index });
}

/** Removes ports, given by their ids, and the wires of the subflow's instances at them. */
export function removePorts(writer: FlowWriter, ids: Iterable<string>): void {
  const ports = [...ids].flatMap(id => parsePort(id) ?? []);
  for (const port of ports.sort((one, other) => other.index - one.index)) {
    const definition = writer.get(port.subflow);
    if (!definition) continue;
    if (port.kind === 'status') {
      writer.update(port.subflow, { status: undefined });
      continue;
    }
    const left = portsOf(definition, port.kind).filter((_, index) => index !== port.index);
    writer.update(port.subflow, { [port.kind]: left });
    const type = `subflow:${port.subflow}`;
    const instances = new Set(
      writer.entries().flatMap(entry => (entry.type === type ? entry.id : []))
    );
    if (port.kind === 'in') cutInputs(writer, instances);
    else for (const id of instances) cutOutput(writer, id, port.index);
  }
}

function cutOutput(writer: FlowWriter, id: string, port: number): void {
  const wires = writer.get(id)?.['wires'];
  if (!Array.isArray(wires)) return;
  writer.update(id, { wires: wires.filter((_: Json, index: number) => index !== port) });
}

function cutInputs(writer: FlowWriter, ids: ReadonlySet<string>): void {
  const gone = (id: Json): boolean => typeof id === 'string' && ids.has(id);
  for (const entry of writer.entries()) {
    const wires = entry['wires'];
    if (!Array.isArray(wires) || !wires.flat().some((id: Json) => gone(id))) continue;
    writer.update(entry.id, {
      wires: wires.map((targets: Json) =>
        Array.isArray(targets) ? targets.filter((id: Json) => !gone(id)) : targets
      )
    });
  }
}
