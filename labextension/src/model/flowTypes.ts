/**
 * Infers message property types along the wires from the declarations of the node types. Mirrors
 * `vgd_kernel/model/checks/connections.py`.
 */

import { textOf, type Entry } from './entry.js';
import { nodeLabel } from './labels.js';
import { isInTableMode, type NodeType, type Palette } from './palette.js';
import { resolve, type Types } from './portTypes.js';
import { isPassing, sendersOf, senderAt, receiversOf } from './senders.js';

/** A type is traced upstream through at most this many nodes, and is unknown beyond that. */
const MAX_DEPTH = 50;

/** Infers and caches the types for one snapshot. */
export class FlowTypes {
  private readonly senders: ReadonlyMap<string, ReadonlySet<string>>;
  private readonly known = new Map<string, Types>();
  /** Messages may come to a `link in` from anywhere. */
  private readonly called: boolean;

  constructor(
    private readonly byId: ReadonlyMap<string, Entry>,
    private readonly palette: Palette
  ) {
    this.senders = sendersOf(byId);
    this.called = [...byId.values()].some(
      entry => entry.type === 'link call' || textOf(entry['func']).includes('linkcall')
    );
  }

  /** Describes a type mismatch on a wire. Empty if the types match or are unknown. */
  mismatch(source: string, port: number, target: Entry): string {
    const from = senderAt(this.byId, source, port);
    for (const receiver of receiversOf(target, this.byId)) {
      const type = this.palette.get(receiver.type);
      for (const [name, expected] of accepted(receiver, type)) {
        const actual = this.typesOf(from, name);
        if (actual.length === 0 || actual.some(type => expected.includes(type))) continue;
        const behind =
          receiver === target ? '' : `, which is passed on to “${nodeLabel(receiver, type)}”`;
        const sends = `It sends msg.${name} as ${actual.join(' or ')}${behind}`;
        return `${sends}, but the input requires ${expected.join(' or ')}.`;
      }
    }
    return '';
  }

  /** The types that a property has behind a node or port; none when they are unknown. */
  typesOf(id: string, name: string, depth = 0): Types {
    const key = `${id}\n${name}`;
    const known = this.known.get(key);
    if (known) return known;
    this.known.set(key, []); // within a cycle
    const types = this.find(id, name, depth);
    this.known.set(key, types);
    return types;
  }

  private find(id: string, name: string, depth: number): Types {
    const entry = this.byId.get(id);
    if (!isPassing(id, entry)) {
      const type = entry ? this.palette.get(entry.type) : undefined;
      if (!entry || !type || (entry.type === 'link in' && this.called)) return [];
      if (name === 'payload' && type.tableMode) {
        if (isInTableMode(entry, type)) return ['table', 'array', 'object'];
        // a prompt that names columns passes its table on
        const before = [...(this.senders.get(id) ?? [])];
        if (before.some(sender => this.byId.get(sender)?.type === 'prompt')) return [];
      }
      const { gives, keeps } = type.ports;
      const own = resolve(gives, { ...type.defaults, ...entry }).get(name);
      if (own) return own;
      if (gives.has(name) || [...gives.keys()].some(key => key.startsWith('='))) return [];
      if (!keeps) return [];
    }
    const senders = [...(this.senders.get(id) ?? [])];
    if (depth > MAX_DEPTH || senders.length === 0) return [];
    const upstream = senders.map(source => this.typesOf(source, name, depth + 1));
    return upstream.every(types => types.length > 0) ? [...new Set(upstream.flat())] : [];
  }
}

function accepted(entry: Entry, type: NodeType | undefined): Map<string, Types> {
  if (!type || entry['d'] === true) return new Map();
  return resolve(type.ports.accepts, { ...type.defaults, ...entry });
}
