/** The table of all editor commands, with lookups by ID, shortcut and menu. */

import type { EditorCommand, Scope } from './command.js';
import type { MenuPlace } from '../ui.js';
import { sectionsOf, type MenuSection } from './menus.js';
import { ARRANGE } from './arrange.js';
import { CLIPBOARD } from './clipboard.js';
import { EDIT } from './edit.js';
import { FLOW } from './flow.js';
import { GROUP_COMMANDS } from './groups.js';
import { DEBUGGING } from './debugging.js';
import { NODE_COMMANDS } from './nodes.js';
import { RUN } from './run.js';
import { SELECT } from './select.js';
import { SUBFLOW_COMMANDS } from './subflows.js';
import { TAB_COMMANDS } from './tabs.js';
import { WIRES } from './wires.js';
import { REGION_COMMANDS } from './regions.js';
import { VIEW } from './view.js';
import { WATCH } from './watch.js';
import { PANELS, type PanelSpec } from '../panels/index.js';

export const COMMANDS: EditorCommand[] = [
  ...RUN,
  ...NODE_COMMANDS,
  ...EDIT,
  ...CLIPBOARD,
  ...WIRES,
  ...SELECT,
  ...ARRANGE,
  ...GROUP_COMMANDS,
  ...SUBFLOW_COMMANDS,
  ...TAB_COMMANDS,
  ...FLOW,
  ...VIEW,
  ...REGION_COMMANDS,
  ...DEBUGGING,
  ...WATCH,
  ...PANELS.map(panelCommand)
];

/** Returns the command with this ID, or throws if there is none. */
export function commandOf(id: string): EditorCommand {
  const command = COMMANDS.find(each => each.id === id);
  if (!command)
    throw new Error(
      `Unknown command "${id}". Available commands: ${COMMANDS.map(each => each.id).join()}.`
    );
  return command;
}

/** The command of a key chord such as `Mod+Shift+Z`. */
export function commandOfKey(chord: string): EditorCommand | undefined {
  return COMMANDS.find(({ keys }) => keys?.includes(chord));
}

/** The sections of a context menu. */
export function menuOf(place: MenuPlace, scope: Scope): MenuSection[] {
  return sectionsOf(COMMANDS, place, scope);
}

/** The command that toggles a panel. */
export function panelCommand({ id, title, label, icon, keys }: PanelSpec): EditorCommand {
  return {
    ...(keys ? { keys } : {}),
    id,
    label,
    group: 'View',
    icon,
    button: { text: title },
    toggled: ({ ui }) => ui.panel === id,
    run: ({ ui }) => {
      ui.set({ panel: ui.panel === id ? null : id });
    }
  };
}
