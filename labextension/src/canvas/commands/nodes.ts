/** Commands that edit, disable and restyle the selected nodes, and open the context menu. */

import { parsePort } from '../../model/ports.js';
import { isGroup } from '../../model/groups.js';
import type { Entry } from '../../model/entry.js';
import { hasNodes, type EditorCommand, type Scope } from './command.js';
import type { MenuPlace } from '../ui.js';

/** Selected nodes that have a box: no groups, notes, junctions or ports. */
function boxed({ graph }: Scope): Entry[] {
  return graph.nodes
    .filter(node => node.selected && node.type === 'flow')
    .map(node => node.data.entry);
}

/** The target of a context menu opened from the keyboard. */
function placeOfMenu({ graph, snapshot }: Scope): { place: MenuPlace; target: string } {
  const [id] = graph.selected;
  if (id !== undefined) {
    const entry = snapshot.byId.get(id);
    return { place: entry && isGroup(entry) ? 'group' : 'node', target: id };
  }
  const wire = graph.wires.find(({ selected }) => selected);
  return wire ? { place: 'wire', target: wire.id } : { place: 'pane', target: '' };
}

export const NODE_COMMANDS: readonly EditorCommand[] = [
  {
    id: 'edit-node',
    label: 'Edit',
    group: 'Edit',
    icon: 'pencil',
    menus: ['node', 'group'],
    enabled: scope => hasNodes(scope) && scope.graph.selected.size === 1,
    run: ({ graph, actions }) => {
      const [id] = graph.selected;
      if (id !== undefined) actions.open(parsePort(id)?.subflow ?? id);
    }
  },
  {
    id: 'disable',
    label: ({ graph, snapshot }) =>
      graph.selected.size > 0 &&
      [...graph.selected].every(id => snapshot.byId.get(id)?.['d'] === true)
        ? 'Enable'
        : 'Disable',
    group: 'Edit',
    icon: 'power',
    menus: ['node', 'group'],
    edits: true,
    enabled: ({ graph }) => [...graph.selected].some(id => !parsePort(id)),
    run: ({ actions }) => {
      actions.disable();
    }
  },
  {
    id: 'toggle-label',
    label: scope =>
      boxed(scope).some(entry => entry['l'] !== false) ? 'Hide label' : 'Show label',
    group: 'Edit',
    icon: 'label',
    menus: ['node'],
    edits: true,
    enabled: scope => boxed(scope).length > 0,
    run: scope => {
      const entries = boxed(scope);
      const hide = entries.some(entry => entry['l'] !== false);
      scope.actions.change(writer => {
        for (const { id } of entries) writer.update(id, { l: hide ? false : undefined });
      });
    }
  },
  {
    id: 'choose-icon',
    label: 'Choose icon',
    group: 'Edit',
    icon: 'palette',
    menus: ['node'],
    edits: true,
    enabled: scope => boxed(scope).length > 0,
    run: ({ ui }) => {
      ui.set({ chooser: { kind: 'icon' } });
    }
  },
  {
    id: 'open-menu',
    label: 'Open context menu',
    group: 'View',
    keys: ['Shift+F10', 'ContextMenu'],
    run: scope => {
      const { place, target } = placeOfMenu(scope);
      const editor = scope.root?.getBoundingClientRect();
      const id = CSS.escape(target);
      const box = scope.root
        ?.querySelector(target ? `.react-flow [data-id="${id}"]` : '.vgd-stage')
        ?.getBoundingClientRect();
      const x = (box ? box.left + box.width / 2 : 0) - (editor?.left ?? 0);
      const y = (box ? box.top + box.height / 2 : 0) - (editor?.top ?? 0);
      scope.ui.set({ menu: { place, target, x, y } });
    }
  }
];
