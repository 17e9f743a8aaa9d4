/** The outline of a flow: tabs, groups, subflows, nodes and config nodes as a tree. */

import { configLabel, isConfig } from './configs.js';
import { isTab, labelOf, tabOf, type Entry } from './entry.js';
import { groupOf, isGroup } from './groups.js';
import { nodeLabel } from './labels.js';
import type { Palette } from './palette.js';
import { isSubflow } from './subflows.js';

export interface Branch {
  /** Id of the entry; of a section `:subflows` or `:configs`. */
  readonly id: string;
  /** Null for a section. */
  readonly entry: Entry | null;
  readonly label: string;
  /** The node does not run: it, its group or its tab is disabled. */
  readonly disabled: boolean;
  readonly children: readonly Branch[];
}

/** A branch as a line of the list. */
export interface OutlineRow {
  readonly branch: Branch;
  /** From 1. */
  readonly level: number;
  readonly parent: string;
  /** Undefined where there is nothing to unfold. */
  readonly expanded: boolean | undefined;
  /** Its place among its siblings, from 1, and how many there are. */
  readonly place: number;
  readonly siblings: number;
}

export function outlineOf(entries: readonly Entry[], palette: Palette): readonly Branch[] {
  const ids = new Set(entries.map(({ id }) => id));
  const inside = new Map<string, Entry[]>();
  const configs: Entry[] = [];
  for (const entry of entries) {
    if (entry.type === 'junction') continue;
    if (isConfig(entry, palette)) {
      configs.push(entry);
      continue;
    }
    const parentId = [groupOf(entry), tabOf(entry)].find(id => id !== '' && ids.has(id)) ?? '';
    const members = inside.get(parentId);
    if (members) members.push(entry);
    else inside.set(parentId, [entry]);
  }
  const branchOf = (entry: Entry, off: boolean): Branch => {
    const disabled = off || entry['d'] === true || entry['disabled'] === true;
    const members = isGroup(entry) || isTab(entry) || isSubflow(entry) ? inside.get(entry.id) : [];
    const children = (members ?? []).map(member => branchOf(member, disabled));
    return { id: entry.id, entry, label: labelIn(entry, palette), disabled, children };
  };
  const top = inside.get('') ?? [];
  const branches = (chosen: readonly Entry[]): Branch[] =>
    chosen.map(entry => branchOf(entry, false));
  const subflows = section(':subflows', 'Subflows', branches(top.filter(isSubflow)));
  const tabs = branches(top.filter(entry => !isSubflow(entry)));
  return [...tabs, ...subflows, ...section(':configs', 'Config nodes', branches(configs))];
}

function section(id: string, label: string, children: readonly Branch[]): Branch[] {
  return children.length > 0 ? [{ id, entry: null, label, disabled: false, children }] : [];
}

function labelIn(entry: Entry, palette: Palette): string {
  const type = palette.get(entry.type);
  if (isGroup(entry)) return labelOf(entry, 'Group');
  return isConfig(entry, palette) ? configLabel(entry, type) : nodeLabel(entry, type);
}

/** Flattens a tree into rows. A search shows the matches and their ancestors, expanded. */
export function rowsOf(
  tree: readonly Branch[],
  folded: ReadonlySet<string>,
  search = ''
): readonly OutlineRow[] {
  const rows: OutlineRow[] = [];
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  const add = (all: readonly Branch[], level: number, parent: string): void => {
    const branches = words.length > 0 ? all.filter(branch => holds(branch, words)) : all;
    for (const [index, branch] of branches.entries()) {
      const expanded =
        branch.children.length > 0 ? words.length > 0 || !folded.has(branch.id) : undefined;
      const [place, siblings] = [index + 1, branches.length];
      rows.push({ branch, level, parent, expanded, place, siblings });
      if (expanded) add(branch.children, level + 1, branch.id);
    }
  };
  add(tree, 1, '');
  return rows;
}

function holds(branch: Branch, words: readonly string[]): boolean {
  const { label, entry } = branch;
  const text = `${label} ${entry ? `${entry.type} ${entry.id}` : ''}`.toLowerCase();
  return words.every(word => text.includes(word)) || branch.children.some(one => holds(one, words));
}
