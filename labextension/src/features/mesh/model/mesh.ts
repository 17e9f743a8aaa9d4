/** The picture of the mesh and its history, as the server describes them. */

import type * as Rest from '../../../generated/rest.js';

export type MeshPicture = Rest.Mesh;
export type Machine = MeshPicture['machines'][number];
export type MeshLink = MeshPicture['links'][number];
export type MeshHistory = Rest.Responses['getMeshHistory'];

export function emptyPicture(time = 0): MeshPicture {
  return { time, machines: [], links: [], problems: [], has_gossip: false };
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
