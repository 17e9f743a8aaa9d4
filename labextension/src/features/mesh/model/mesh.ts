/** Types and helpers for mesh snapshots, machines and links. */

import type * as Rest from '../../../generated/rest.js';

export type MeshSnapshot = Rest.Mesh;
export type Machine = MeshSnapshot['machines'][number];
export type MeshLink = MeshSnapshot['links'][number];
export type MeshHistory = Rest.Responses['getMeshHistory'];

export function emptySnapshot(time = 0): MeshSnapshot {
  return { time, machines: [], links: [], problems: [], has_gossip: false };
}

/** Whether a machine's name, labels, state or flows contain the query, ignoring case. */
export function machineMatches(machine: Machine, query: string): boolean {
  const labels = Object.entries(machine.labels).map(([key, value]) => `${key}=${value}`);
  const texts = [machine.name, machine.state, ...labels, ...machine.parts.map(part => part.copy)];
  return texts.some(text => text.toLowerCase().includes(query.trim().toLowerCase()));
}

export function isInTrouble({ state }: Machine): boolean {
  return state !== 'alive' && state !== 'left';
}

/** Shortens a libp2p peer id to its end, which is the part that differs. */
export function shortName({ role, name }: Machine): string {
  return role === 'peer' && name.length > 12 ? `…${name.slice(-8)}` : name;
}
