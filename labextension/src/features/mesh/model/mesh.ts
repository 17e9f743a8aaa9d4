/** The picture of the mesh and its history, as the server describes them. */

import { isObject, numberOf, objectsOf, textOf } from '../../../model/entry.js';

const ROLES = ['worker', 'server', 'peer'] as const;
const STATES = ['alive', 'suspect', 'apart', 'left', 'refused'] as const;
const KINDS = ['probe', 'control', 'wire', 'libp2p'] as const;
const PATHS = ['up', 'relayed', 'down'] as const;

export interface PlacedPart {
  readonly deployment: string;
  readonly copy: string;
  readonly state: string;
  readonly rate: number;
}

export interface Machine {
  readonly id: string;
  readonly name: string;
  readonly role: (typeof ROLES)[number];
  readonly state: (typeof STATES)[number];
  readonly reason: string;
  readonly since: number;
  readonly leads: boolean;
  /** What other members say of it; empty when it is no member of a mesh. */
  readonly gossip: string;
  readonly address: string;
  readonly version: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly load: number | null;
  readonly memoryBytes: number | null;
  readonly parts: readonly PlacedPart[];
}

export interface MeshLink {
  readonly source: string;
  readonly target: string;
  readonly kind: (typeof KINDS)[number];
  readonly state: (typeof PATHS)[number];
  /** Name of the machine that relays. */
  readonly via: string;
  readonly latencyS: number | null;
  readonly loss: number | null;
  readonly rate: number | null;
}

export interface MeshPicture {
  readonly time: number;
  readonly machines: readonly Machine[];
  readonly links: readonly MeshLink[];
  readonly problems: readonly string[];
  readonly hasGossip: boolean;
}

export interface MeshEvent {
  readonly time: number;
  readonly level: string;
  readonly text: string;
}

export interface MeshHistory {
  /** Time of the oldest picture. */
  readonly since: number | null;
  /** Newest first. */
  readonly events: readonly MeshEvent[];
}

export function parsePicture(data: unknown): MeshPicture {
  const picture = isObject(data) ? data : {};
  const problems = picture['problems'];
  return {
    time: numberOf(picture['time']),
    machines: objectsOf(picture['machines']).map(parseMachine),
    links: objectsOf(picture['links']).map(link => ({
      source: textOf(link['source']),
      target: textOf(link['target']),
      kind: oneOf(KINDS, link['kind']),
      state: oneOf(PATHS, link['state']),
      via: textOf(link['via']),
      latencyS: figureOf(link['latency_s']),
      loss: figureOf(link['loss']),
      rate: figureOf(link['rate'])
    })),
    problems: Array.isArray(problems) ? problems.map(textOf) : [],
    hasGossip: picture['has_gossip'] === true
  };
}

function parseMachine(item: Readonly<Record<string, unknown>>): Machine {
  const labels = Object.entries(isObject(item['labels']) ? item['labels'] : {});
  return {
    id: textOf(item['id']),
    name: textOf(item['name']),
    role: oneOf(ROLES, item['role']),
    state: oneOf(STATES, item['state']),
    reason: textOf(item['reason']),
    since: numberOf(item['since']),
    leads: item['leads'] === true,
    gossip: textOf(item['gossip']),
    address: textOf(item['address']),
    version: textOf(item['version']),
    labels: Object.fromEntries(labels.map(([key, value]) => [key, textOf(value)])),
    load: figureOf(item['load']),
    memoryBytes: figureOf(item['memory_bytes']),
    parts: objectsOf(item['parts']).map(part => ({
      deployment: textOf(part['deployment']),
      copy: textOf(part['copy']),
      state: textOf(part['state']),
      rate: numberOf(part['rate'])
    }))
  };
}

export function parseHistory(data: unknown): MeshHistory {
  const history = isObject(data) ? data : {};
  return {
    since: figureOf(history['since']),
    events: objectsOf(history['events']).map(event => ({
      time: numberOf(event['time']),
      level: textOf(event['level']),
      text: textOf(event['text'])
    }))
  };
}

/** Whether a name, a label, a state or a flow of a machine holds a text, in any letter case. */
export function machineMatches(machine: Machine, query: string): boolean {
  const labels = Object.entries(machine.labels).map(([key, value]) => `${key}=${value}`);
  const texts = [machine.name, machine.state, ...labels, ...machine.parts.map(part => part.copy)];
  return texts.some(text => text.toLowerCase().includes(query.trim().toLowerCase()));
}

export function isInTrouble({ state }: Machine): boolean {
  return state !== 'alive' && state !== 'left';
}

/** The id of a libp2p peer is long, and only its end tells it from others. */
export function shortName({ role, name }: Machine): string {
  return role === 'peer' && name.length > 12 ? `…${name.slice(-8)}` : name;
}

function oneOf<Word extends string>(words: readonly [Word, ...Word[]], value: unknown): Word {
  return words.find(word => word === value) ?? words[0];
}

function figureOf(value: unknown): number | null {
  return typeof value === 'number' ? value : null;
}
