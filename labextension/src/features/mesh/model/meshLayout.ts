/**
 * Lays out the mesh diagram. A few machines are cards on a ring, so that no link crosses a card.
 * Many are chips in rows by site, and their links are listed, since lines would hide the names.
 */

import { isInTrouble, type Machine, type MeshLink } from './mesh.js';
import type { Point } from '../../../model/geometry.js';

export interface MeshLayout {
  readonly shape: 'ring' | 'rows';
  readonly height: number;
  /** The size of each machine. */
  readonly box: { readonly width: number; readonly height: number };
  /** The center of each machine, by id. */
  readonly places: ReadonlyMap<string, Point>;
  readonly headings: readonly { readonly text: string; readonly y: number }[];
}

const MAX_ON_RING = 10;

const CARD = { width: 164, height: 68 };
const CHIP = { width: 96, height: 24 };
const MARGIN = 16;
const GAP = 4;
const HEADING = 28;
const LABEL_HEIGHT = 22;

export function layOutMesh(
  machines: readonly Machine[],
  width: number,
  height: number
): MeshLayout {
  const ring = machines.length <= MAX_ON_RING ? onRing(machines, width, height) : null;
  return ring && hasRoom(ring) ? ring : inRows(machines, width);
}

function hasRoom({ places }: MeshLayout): boolean {
  const spots = [...places.values()];
  const isClear = (one: Point, other: Point): boolean =>
    Math.abs(one.x - other.x) > CARD.width + GAP || Math.abs(one.y - other.y) > CARD.height + GAP;
  return spots.every((spot, index) => spots.slice(0, index).every(other => isClear(spot, other)));
}

function onRing(machines: readonly Machine[], width: number, room: number): MeshLayout {
  const count = machines.length;
  const height = Math.max(room, 300, count * 70);
  const reachX = Math.min((width - CARD.width) / 2 - MARGIN, 200 + count * 40);
  const reachY = Math.min((height - CARD.height) / 2 - MARGIN, 100 + count * 30);
  const turns = machines.map((_, index) => (2 * Math.PI * index) / count);
  // center an odd ring, which has no machine at its lowest point
  const lowest = Math.max(...turns.map(turn => -Math.cos(turn)));
  const middleY = height / 2 + ((1 - lowest) / 2) * reachY;
  const places = machines.map(({ id }, index): [string, Point] => {
    const turn = turns[index] ?? 0;
    return [id, { x: width / 2 + reachX * Math.sin(turn), y: middleY - reachY * Math.cos(turn) }];
  });
  return { shape: 'ring', height, box: CARD, places: new Map(places), headings: [] };
}

function inRows(machines: readonly Machine[], width: number): MeshLayout {
  const room = width - 2 * MARGIN + GAP;
  const columns = Math.max(1, Math.floor(room / (CHIP.width + GAP)));
  const box = { ...CHIP, width: room / columns - GAP };
  const places = new Map<string, Point>();
  const headings = [];
  let y = 0;
  for (const [title, group] of groupsOf(machines)) {
    headings.push({ text: `${title} · ${group.length}`, y: y + GAP * 2 });
    y += HEADING;
    for (const [index, { id }] of group.entries()) {
      places.set(id, {
        x: MARGIN + (index % columns) * (box.width + GAP) + box.width / 2,
        y: y + Math.floor(index / columns) * (box.height + GAP) + box.height / 2
      });
    }
    y += Math.ceil(group.length / columns) * (box.height + GAP) - GAP;
  }
  return { shape: 'rows', height: y + MARGIN, box, places, headings };
}

function groupsOf(machines: readonly Machine[]): [title: string, group: Machine[]][] {
  const groups = new Map<string, Machine[]>();
  const ordered = machines
    .map(machine => ({ machine, group: groupOf(machine) }))
    .toSorted(
      (one, other) =>
        one.group.rank - other.group.rank ||
        byName(one.group.title, other.group.title) ||
        byName(one.machine.name, other.machine.name)
    );
  for (const { machine, group } of ordered) {
    groups.set(group.title, [...(groups.get(group.title) ?? []), machine]);
  }
  return [...groups];
}

const { compare: byName } = new Intl.Collator('en', { numeric: true });

function groupOf(machine: Machine): { rank: number; title: string } {
  if (machine.role === 'server') return { rank: 0, title: 'Servers' };
  if (machine.role === 'peer') return { rank: 3, title: 'libp2p peers' };
  if (isInTrouble(machine)) return { rank: 1, title: 'Needs attention' };
  const site = machine.labels['site'];
  return { rank: 2, title: site === undefined ? 'Workers' : `Workers at ${site}` };
}

/** Degraded links, then the wires with the most messages. */
export function notableLinks(links: readonly MeshLink[]): MeshLink[] {
  return links
    .filter(({ state, kind, loss }) => state !== 'up' || kind === 'wire' || (loss ?? 0) > 0)
    .toSorted(
      (one, other) =>
        Number(one.state === 'up') - Number(other.state === 'up') ||
        (other.loss ?? 0) - (one.loss ?? 0) ||
        (other.rate ?? 0) - (one.rate ?? 0)
    );
}

/** Returns a link's SVG path, through its relay if any, and the position of its label. */
export function routeOf(from: Point, to: Point, relay?: Point): { path: string; label: Point } {
  const next = relay ?? to;
  return {
    path: `M${from.x} ${from.y}L${next.x} ${next.y}L${to.x} ${to.y}`,
    label: { x: (from.x + next.x) / 2, y: (from.y + next.y) / 2 }
  };
}

/** Moves each label the shortest distance at which it overlaps no card and no other label. */
export function spread(
  labels: readonly (Point & { readonly width: number })[],
  { places, box }: MeshLayout
): Point[] {
  const taken = [...places.values()].map(place => ({ ...place, ...box }));
  const middle = taken.reduce((sum, { x }) => sum + x, 0) / taken.length;
  return labels.map(({ x, y, width }) => {
    const inward = Math.sign(middle - x) || 1;
    const tries = SHIFTS.map(([right, down]) => ({ x: x + inward * right, y: y + down }));
    const isFree = (spot: Point): boolean =>
      taken.every(
        other =>
          2 * Math.abs(other.x - spot.x) >= other.width + width ||
          2 * Math.abs(other.y - spot.y) >= other.height + LABEL_HEIGHT
      );
    const spot = tries.find(isFree) ?? { x, y };
    taken.push({ ...spot, width, height: LABEL_HEIGHT });
    return spot;
  });
}

const SHIFTS = [0, 40, 80, 120, 160]
  .flatMap(right => [0, 22, -22, 44, -44, 66, -66].map(down => [right, down] as const))
  .toSorted((one, other) => Math.hypot(...one) - Math.hypot(...other));
