/**
 * Finds the senders and receivers of messages through links and subflows. Subflow ports count as
 * nodes (`SUBFLOW:out:0`), and an input receives from all instances. Mirrors
 * `vgd_kernel/model/checks/connections.py`.
 */

import { textOf, wiresOf, type Entry } from './entry.js';
import { endsOf, parsePort, portId, portsOf } from './ports.js';
import { definitionOf, isSubflow } from './subflows.js';

type ById = ReadonlyMap<string, Entry>;

/** The ID of the node or subflow port that sends from an output. */
export function senderAt(byId: ById, id: string, port: number): string {
  const definition = definitionOf(byId.get(id) ?? { id, type: '' });
  return definition ? portId({ subflow: definition, kind: 'out', index: port }) : id;
}

const sendersOfFlow = new WeakMap<ById, Map<string, Set<string>>>();

/** Id of a node or port to those that send to it. */
export function sendersOf(byId: ById): ReadonlyMap<string, ReadonlySet<string>> {
  const cached = sendersOfFlow.get(byId);
  if (cached) return cached;
  const senders = new Map<string, Set<string>>();
  sendersOfFlow.set(byId, senders);
  const add = (target: string, source: string): void => {
    const known = senders.get(target);
    if (known) known.add(source);
    else senders.set(target, new Set([source]));
  };
  for (const entry of byId.values()) {
    if (isSubflow(entry)) addPorts(entry, byId, add);
    if (entry['d'] === true) continue;
    wiresOf(entry).forEach((targets, port) => {
      for (const target of targets) add(target, senderAt(byId, entry.id, port));
    });
    for (const [source, target] of linksOf(entry, byId)) add(target, source);
    const subflow = definitionOf(entry);
    if (subflow) add(portId({ subflow, kind: 'in', index: 0 }), entry.id);
  }
  return senders;
}

function addPorts(definition: Entry, byId: ById, add: (to: string, from: string) => void): void {
  const subflow = definition.id;
  const input = portId({ subflow, kind: 'in', index: 0 });
  for (const port of portsOf(definition, 'in')) {
    for (const { id } of endsOf(port)) add(id, input);
  }
  portsOf(definition, 'out').forEach((port, index) => {
    for (const end of endsOf(port)) {
      const from = end.id === subflow ? input : senderAt(byId, end.id, end.port);
      add(portId({ subflow, kind: 'out', index }), from);
    }
  });
}

/** The links that an entry declares, from `link out` to `link in`: either end may name the other. */
function linksOf(entry: Entry, byId: ById): [string, string][] {
  const links = Array.isArray(entry['links']) ? entry['links'].map(textOf) : [];
  const joins = (out: Entry | undefined): boolean =>
    out?.type === 'link out' && (out['mode'] ?? 'link') === 'link';
  if (joins(entry)) return links.map(id => [entry.id, id]);
  if (entry.type !== 'link in') return [];
  return links.flatMap((id): [string, string][] => (joins(byId.get(id)) ? [[id, entry.id]] : []));
}

/** The nodes that finally receive a message, following junctions, links and subflows. */
export function receiversOf(entry: Entry, byId: ById): readonly Entry[] {
  const receivers = new Set<Entry>();
  const seen = new Set<string>();
  const visit = (receiver: Entry | undefined): void => {
    if (!receiver || seen.has(receiver.id) || receiver['d'] === true) return;
    seen.add(receiver.id);
    for (const next of forwardedTo(receiver, byId) ?? []) visit(byId.get(next));
    if (!forwardedTo(receiver, byId)) receivers.add(receiver);
  };
  visit(entry);
  return [...receivers];
}

/** The targets that a node forwards to, or null if it processes messages itself. */
function forwardedTo(entry: Entry, byId: ById): readonly string[] | null {
  if (entry.type === 'junction' || entry.type === 'link in') return wiresOf(entry).flat();
  if (entry.type === 'link out') return linksOf(entry, byId).map(([, target]) => target);
  const definition = byId.get(definitionOf(entry));
  if (!definition) return null;
  return portsOf(definition, 'in').flatMap(port => endsOf(port).map(({ id }) => id));
}

export function isPassing(id: string, entry: Entry | undefined): boolean {
  return parsePort(id) !== null || (entry !== undefined && definitionOf(entry) !== '');
}

/** A node and all nodes before it, the nearest first. */
export function upstreamOf(id: string, byId: ById): string[] {
  const senders = sendersOf(byId);
  const reached = new Set([id]);
  for (const each of reached) for (const sender of senders.get(each) ?? []) reached.add(sender);
  return [...reached];
}
