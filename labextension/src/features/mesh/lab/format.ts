/** Formats the latency, loss, roles and times of the Mesh panel. */

import { durationText } from '../../../model/time.js';
import { percentText, rateText } from '../../../canvas/overlay/format.js';
import type { Machine, MeshLink } from '../model/mesh.js';

export function latencyText({ latency_s }: MeshLink): string {
  return latency_s === null ? '' : durationText(latency_s);
}

export function lossText({ loss }: MeshLink): string {
  if (loss === null) return '';
  return loss > 0 ? percentText(loss) : '0%';
}

export function pathText({ state, via }: MeshLink): string {
  return { up: '', relayed: `via ${via}`, down: 'down' }[state];
}

/** A link's label, without empty values. */
export function linkText(link: MeshLink): string {
  const figures = [
    pathText(link),
    link.state === 'down' ? '' : latencyText(link),
    link.rate === null || link.state === 'down' ? '' : rateText(link.rate),
    link.loss ? `${lossText(link)} lost` : ''
  ];
  return figures.filter(Boolean).join(' · ');
}

export function roleText({ role, leads }: Machine): string {
  if (role === 'peer') return 'libp2p peer';
  return leads ? 'server, leader' : role;
}

export function clockText(time: number): string {
  const date = new Date(time * 1000);
  const isToday = date.toDateString() === new Date().toDateString();
  const day = isToday ? '' : `${date.toLocaleDateString([], { weekday: 'short' })} `;
  return day + date.toLocaleTimeString([], { hour12: false });
}
