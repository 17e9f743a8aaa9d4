/** Checks whether a wire is allowed, and gives the reason if it is not. */

import { wiresOf, type Entry, type WireEnds } from './entry.js';
import { nodeLabel } from './labels.js';
import { countInputs, countOutputs, type NodeType, type Palette } from './palette.js';
import { endsOf, parsePort, portsOf, type Port } from './ports.js';
import { FlowTypes } from './flowTypes.js';

export type WireCheck =
  | { readonly allowed: true; readonly warning: string }
  | { readonly allowed: false; readonly reason: string };

type ById = ReadonlyMap<string, Entry>;

const refuse = (reason: string): WireCheck => ({ allowed: false, reason });

/** Inferred types by snapshot, cached because a drag checks many wires. */
const typesOfFlow = new WeakMap<ById, { palette: Palette; types: FlowTypes }>();

function typesOf(byId: ById, palette: Palette): FlowTypes {
  const known = typesOfFlow.get(byId);
  if (known?.palette === palette) return known.types;
  const types = new FlowTypes(byId, palette);
  typesOfFlow.set(byId, { palette, types });
  return types;
}

export function checkWire(ends: WireEnds, byId: ById, palette: Palette): WireCheck {
  const from = parsePort(ends.source);
  const to = parsePort(ends.target);
  if (from || to) return checkPortWire(ends, from, to, byId, palette);
  const source = byId.get(ends.source);
  const target = byId.get(ends.target);
  if (!source || !target) return refuse('One end of the wire no longer exists.');
  if (countInputs(palette.get(target.type)) === 0) {
    const type = palette.get(target.type)?.label ?? target.type;
    return refuse(`A node of type ${type} has no input.`);
  }
  const error = checkOutput(source, ends.port, palette);
  if (error) return refuse(error);
  if (wiresOf(source)[ends.port]?.includes(ends.target)) {
    return refuse('This wire already exists.');
  }
  const mismatch = typeError(ends.source, ends.port, target, byId, palette);
  if (mismatch) return refuse(mismatch);
  const warning =
    ends.source === ends.target
      ? 'This node is wired to itself, which can cause an infinite loop.'
      : '';
  return { allowed: true, warning };
}

/** The message for a type mismatch, or an empty string. */
function typeError(
  source: string,
  port: number,
  target: Entry,
  byId: ById,
  palette: Palette
): string {
  const mismatch = typesOf(byId, palette).mismatch(source, port, target);
  const label = nodeLabel(target, palette.get(target.type));
  return (
    mismatch &&
    `“${label}” does not accept this connection. ${mismatch} Add a node that converts the value.`
  );
}

function checkOutput(source: Entry, port: number, palette: Palette): string {
  const outputs = countOutputs(source, palette.get(source.type));
  return port < outputs ? '' : `Output ${port + 1} does not exist. The node has ${outputs}.`;
}

/** A wire from the input of the subflow that is shown, or to one of its outputs. */
function checkPortWire(
  { source, port, target }: WireEnds,
  from: Port | null,
  to: Port | null,
  byId: ById,
  palette: Palette
): WireCheck {
  if (from && from.kind !== 'in') return refuse('A wire cannot start at a subflow output.');
  if (to?.kind === 'in') return refuse('A wire cannot end at the subflow input.');
  const definition = byId.get((to ?? from)?.subflow ?? '');
  if (!definition) return refuse('The subflow no longer exists.');
  const sender = byId.get(source);
  const receiver = byId.get(target);
  if ((!from && !sender) || (!to && !receiver)) {
    return refuse('One end of the wire no longer exists.');
  }
  if (receiver && countInputs(palette.get(receiver.type)) === 0) {
    return refuse(`A node of type ${receiver.type} has no input.`);
  }
  const error = sender ? checkOutput(sender, port, palette) : '';
  if (error) return refuse(error);
  const at = to ?? from;
  const raw = at ? portsOf(definition, at.kind)[at.index] : undefined;
  const end = to ? (from ? definition.id : source) : target;
  const number = to && !from ? port : (from?.index ?? 0);
  const exists = raw
    ? endsOf(raw).some(old => old.id === end && (!to || old.port === number))
    : false;
  if (exists) return refuse('This wire already exists.');
  const mismatch = receiver ? typeError(source, port, receiver, byId, palette) : '';
  return mismatch ? refuse(mismatch) : { allowed: true, warning: '' };
}

/** Whether a new node of this type accepts the messages of an output. */
export function fitsAfter(
  type: NodeType,
  source: { readonly node: string; readonly port: number },
  byId: ById,
  palette: Palette
): boolean {
  if (type.inputs === 0) return false;
  const entry: Entry = { ...type.defaults, id: '', type: type.type };
  return typesOf(byId, palette).mismatch(source.node, source.port, entry) === '';
}
