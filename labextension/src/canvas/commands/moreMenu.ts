/** The toolbar's More menu. It also holds the buttons that a narrow toolbar hides. */

import { PANELS } from '../panels/index.js';
import { isOffered, type EditorCommand, type Scope } from './command.js';
import { COMMANDS, commandOf } from './index.js';
import type { MenuSection } from './menus.js';

function submenus(): { id: string; label: string; icon: string; ids: string[] }[] {
  return [
    {
      ...{ id: 'for-edit', label: 'Edit', icon: 'pencil' },
      ids: ['undo', 'redo', 'cut', 'copy', 'paste', 'duplicate', 'disable', 'delete', 'select-all']
    },
    {
      ...{ id: 'for-view', label: 'View', icon: 'fit' },
      ids: ['fit', 'minimap', 'snap', 'guides', 'figures', 'heat-map', 'fill-window', 'dock']
    },
    {
      ...{ id: 'for-pointer', label: 'Pointer tool', icon: 'hand' },
      ids: ['tool-hand', 'tool-box', 'tool-lasso', 'tool-slice']
    },
    {
      ...{ id: 'for-debug', label: 'Debug', icon: 'debug' },
      ids: ['record', 'run-tests', 'pause', 'step', 'continue', 'remove-breakpoints']
    },
    {
      id: 'for-panels',
      label: 'Panels',
      icon: 'table',
      ids: ['peek', ...PANELS.map(({ id }) => id)]
    }
  ];
}

export function moreMenu(scope: Scope): MenuSection[] {
  const offered = (commands: readonly EditorCommand[]): EditorCommand[] =>
    commands.filter(command => isOffered(command, scope));
  const named = (ids: readonly string[]): EditorCommand[] => offered(ids.map(commandOf));
  return [
    named(['search', 'layout']),
    submenus()
      .map(({ ids, ...submenu }) => ({ ...submenu, commands: named(ids) }))
      .filter(({ commands }) => commands.length > 0),
    offered(COMMANDS.filter(({ menus }) => menus?.includes('toolbar'))),
    named(['list-commands'])
  ].filter(section => section.length > 0);
}
