/** Builds the nodes and wires of a visual diff from two versions of a flow. */

import type { Edge, Node } from '@xyflow/react';
import { isPlaced, tabOf, wiresOf, type Entry } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import type { Palette } from '../../model/palette.js';
import type { DifferenceKind, EntryDifference } from '../../model/revisions/difference.js';
import { nodeWidth } from '../size.js';

export interface Compared {
  readonly before: readonly Entry[];
  readonly after: readonly Entry[];
  readonly differences: readonly EntryDifference[];
  /** Set when comparing a notebook's code with its canvas, and not two revisions. */
  readonly of?: 'code';
}

export interface ComparedData extends Record<string, unknown> {
  readonly label: string;
  readonly color: string;
  readonly kind: DifferenceKind | null;
  /** Marks the previous position of a moved node. */
  readonly ghost: boolean;
}

export type ComparedNode = Node<ComparedData, 'compared'>;

export interface ComparedTab {
  readonly id: string;
  readonly entry: Entry | undefined;
  readonly count: number;
  readonly members: ReadonlySet<string>;
}

const HEIGHT = 34;

/** Tabs on which something differs, those with the most first; all of them when nothing does. */
export function tabsOf({ before, after, differences }: Compared): ComparedTab[] {
  const byId = new Map([...before, ...after].map(entry => [entry.id, entry]));
  const kinds = new Set(differences.map(({ id }) => id));
  const tabs = new Map<string, { count: number; members: Set<string> }>();
  for (const entry of byId.values()) {
    if (!isPlaced(entry)) continue;
    const tab = tabs.get(tabOf(entry)) ?? { count: 0, members: new Set<string>() };
    tab.members.add(entry.id);
    if (kinds.has(entry.id)) tab.count += 1;
    tabs.set(tabOf(entry), tab);
  }
  const all = [...tabs].map(([id, tab]) => ({ id, entry: byId.get(id), ...tab }));
  const differing = all.filter(({ count }) => count > 0);
  return (differing.length > 0 ? differing : all).sort((one, other) => other.count - one.count);
}

export function diffGraph(
  { before, after, differences }: Compared,
  tab: string,
  palette: Palette
): { nodes: ComparedNode[]; edges: Edge[] } {
  const kinds = new Map(differences.map(({ id, kind }) => [id, kind]));
  const here = (entry: Entry): boolean => isPlaced(entry) && tabOf(entry) === tab;
  const now = after.filter(here);
  const old = before.filter(here);
  const stays = new Set(now.map(({ id }) => id));
  const nodes = now.map(entry => nodeOf(entry, kinds.get(entry.id) ?? null, palette));
  for (const entry of old) {
    if (!stays.has(entry.id)) nodes.push(nodeOf(entry, 'removed', palette));
    else if (hasMoved(entry, now)) nodes.push(ghostOf(entry, palette));
  }
  const drawn = new Set(nodes.map(({ id }) => id));
  const [gone, left] = [wiresIn(old), wiresIn(now)];
  const edges = [...new Set([...left.keys(), ...gone.keys()])].flatMap(id => {
    const wire = left.get(id) ?? gone.get(id);
    if (!wire || !drawn.has(wire.source) || !drawn.has(wire.target)) return [];
    const kind = !gone.has(id) ? 'added' : left.has(id) ? 'same' : 'removed';
    return [{ ...wire, id, className: `vgd-compared-${kind}`, selectable: false }];
  });
  return { nodes, edges };
}

function hasMoved(entry: Entry, now: readonly Entry[]): boolean {
  const place = now.find(({ id }) => id === entry.id);
  return place?.['x'] !== entry['x'] || place?.['y'] !== entry['y'];
}

function nodeOf(entry: Entry, kind: DifferenceKind | null, palette: Palette): ComparedNode {
  const type = palette.get(entry.type);
  const label = nodeLabel(entry, type);
  const size = { width: nodeWidth(label), height: HEIGHT };
  return {
    id: entry.id,
    type: 'compared',
    position: { x: Number(entry['x']), y: Number(entry['y']) },
    ...size,
    data: { label, color: type?.color ?? 'gray', kind, ghost: false }
  };
}

function ghostOf(entry: Entry, palette: Palette): ComparedNode {
  const node = nodeOf(entry, 'moved', palette);
  return { ...node, id: `${entry.id} before`, zIndex: -1, data: { ...node.data, ghost: true } };
}

function wiresIn(entries: readonly Entry[]): Map<string, { source: string; target: string }> {
  const wires = new Map<string, { source: string; target: string }>();
  for (const entry of entries) {
    for (const [port, targets] of wiresOf(entry).entries()) {
      for (const target of targets) {
        wires.set(`${entry.id}/${port}/${target}`, { source: entry.id, target });
      }
    }
  }
  return wires;
}
