/**
 * Converts between the stored positions of a downward flow and those that are shown.
 *
 * A document always runs from left to right, so the engine's order of inputs, the kernel's placing
 * of new nodes and exported flows need no direction. `vgd_kernel/toolkit/convert/picture_layout.py`
 * converts in the same way.
 *
 * Node-RED reads the same positions. A notebook stores a downward flow's direction beside them.
 */

import { isObject, type Entry, type Json } from './entry.js';
import type { FlowWriter } from './flow.js';
import type { Direction } from './geometry.js';

type Fields = Readonly<Record<string, Json | undefined>>;

/** Steps are 210 apart in a row and rows 70, so the axes trade these distances as they swap. */
const STRETCH = 3;

const turnedEntries = new WeakMap<Entry, Entry>();

/** A stored entry as it is shown, or a shown one as it is stored. It keeps its identity. */
export function turned(entry: Entry): Entry {
  const result = turnedEntries.get(entry) ?? (turnedFields(entry, entry.type) as Entry);
  turnedEntries.set(entry, result);
  return result;
}

/** Converts entries that enter or leave a canvas, as through the clipboard. */
export function turnedFor(entries: readonly Entry[], direction?: Direction): readonly Entry[] {
  return direction === 'down' ? entries.map(turned) : entries;
}

/** A writer that reads and writes the positions of the other direction. */
export function turnedWriter(writer: FlowWriter): FlowWriter {
  return {
    ...writer,
    direction: writer.direction === 'down' ? 'right' : 'down',
    get: id => {
      const entry = writer.get(id);
      return entry && turned(entry);
    },
    entries: () => writer.entries().map(turned),
    add: entry => {
      writer.add(turned(entry));
    },
    update: (id, fields) => {
      writer.update(id, turnedFields(fields, writer.get(id)?.type));
    },
    replace: entries => {
      writer.replace(entries.map(turned));
    }
  };
}

/** The writer for a command that only knows how to arrange nodes from left to right. */
export function rightwardWriter(writer: FlowWriter): FlowWriter {
  return writer.direction === 'down' ? turnedWriter(writer) : writer;
}

function turnedFields(fields: Fields, type?: string): Fields {
  const placed = swapped(fields, 'x', 'y');
  if (type === 'group') return swapped(placed, 'w', 'h');
  if (type !== 'subflow') return placed;
  const ports = ['in', 'out', 'status'].filter(key => fields[key]);
  return { ...placed, ...Object.fromEntries(ports.map(key => [key, turnedPorts(fields[key])])) };
}

function turnedPorts(ports: Json | undefined): Json | undefined {
  if (Array.isArray(ports)) return ports.map(turnedPorts) as Json;
  return isObject(ports) ? (turnedFields(ports) as Json) : ports;
}

function swapped(fields: Fields, horizontal: string, vertical: string): Fields {
  const { [horizontal]: across, [vertical]: down, ...others } = fields;
  if (typeof across !== 'number' && typeof down !== 'number') return fields;
  const result: Record<string, Json | undefined> = others;
  if (typeof down === 'number') result[horizontal] = Math.round(down * STRETCH);
  // one decimal is enough to get the same pixel back
  if (typeof across === 'number') result[vertical] = Number((across / STRETCH).toFixed(1));
  return result;
}
