/** Commands that create, ungroup and merge groups, and change their members. */

import { textOf, type Entry } from '../../model/entry.js';
import {
  addToGroup,
  dissolveGroups,
  groupOf,
  isGroup,
  makeGroup,
  mergeGroups,
  removeFromGroup
} from '../../model/groups.js';
import { sizing } from '../elements.js';
import { hasNodes, type EditorCommand, type Scope } from './command.js';

function selectedGroups({ graph, snapshot }: Scope): Entry[] {
  return [...graph.selected].flatMap(id => snapshot.byId.get(id) ?? []).filter(isGroup);
}

/** The selected IDs, except for subflow ports, which cannot be grouped. */
function groupable({ graph, snapshot }: Scope): Set<string> {
  return new Set([...graph.selected].filter(id => snapshot.byId.has(id)));
}

export const GROUP_COMMANDS: readonly EditorCommand[] = [
  {
    id: 'group',
    label: 'Group',
    group: 'Arrange',
    icon: 'group',
    keys: ['Mod+Shift+G'],
    menus: ['node', 'group'],
    edits: true,
    enabled: scope => groupable(scope).size > 0,
    run: scope => {
      const { actions, graph, palette } = scope;
      actions.change(writer => {
        graph.select([makeGroup(writer, groupable(scope), sizing(palette))]);
      });
    }
  },
  {
    id: 'ungroup',
    label: 'Ungroup',
    group: 'Arrange',
    icon: 'ungroup',
    keys: ['Mod+Shift+U'],
    menus: ['group'],
    edits: true,
    enabled: scope => selectedGroups(scope).length > 0,
    run: scope => {
      const { actions, graph } = scope;
      const groups = selectedGroups(scope).map(group => group.id);
      const others = [...graph.selected].filter(id => !groups.includes(id));
      actions.change(writer => {
        graph.select([...others, ...dissolveGroups(writer, groups)]);
      });
    }
  },
  {
    id: 'merge-groups',
    label: 'Merge groups',
    group: 'Arrange',
    icon: 'merge',
    menus: ['node', 'group'],
    edits: true,
    offered: scope => selectedGroups(scope).length > 0 && scope.graph.selected.size > 1,
    run: scope => {
      const { actions, graph, palette } = scope;
      actions.change(writer => {
        graph.select([mergeGroups(writer, groupable(scope), sizing(palette))]);
      });
    }
  },
  {
    id: 'add-to-group',
    label: scope => {
      const [group] = selectedGroups(scope);
      return `Add to group ${group ? textOf(group['name']) : ''}`.trim();
    },
    group: 'Arrange',
    menus: ['node', 'group'],
    edits: true,
    offered: scope => selectedGroups(scope).length === 1 && scope.graph.selected.size > 1,
    run: scope => {
      const [group] = selectedGroups(scope);
      if (!group) return;
      scope.actions.change(writer => {
        addToGroup(writer, group.id, groupable(scope), sizing(scope.palette));
      });
    }
  },
  {
    id: 'remove-from-group',
    label: 'Remove from group',
    group: 'Arrange',
    menus: ['node', 'group'],
    edits: true,
    offered: ({ graph, snapshot }) =>
      [...graph.selected].some(id => {
        const entry = snapshot.byId.get(id);
        return entry !== undefined && groupOf(entry) !== '';
      }),
    enabled: hasNodes,
    run: scope => {
      scope.actions.change(writer => {
        removeFromGroup(writer, groupable(scope), sizing(scope.palette));
      });
    }
  }
];
