/**
 * The `EditorCommand` type and its helpers. The toolbar, context menus, shortcuts, command list and
 * JupyterLab's command palette are all built from the table in `commands/index.ts`.
 */

import type { Actions } from '../actions.js';
import type { MenuPlace } from '../ui.js';
import type { EditorState } from '../state.js';

/** The current editor state, as passed to a command. */
export interface Scope extends EditorState {
  readonly actions: Actions;
  /** The editor's root element. A notebook may show several editors. */
  readonly root: HTMLElement | null;
}

/** Command groups, in the order used by menus and lists. */
export const GROUPS = [
  'Edit',
  'Insert',
  'Run',
  'Debug',
  'Select',
  'Arrange',
  'View',
  'Flow'
] as const;
export type CommandGroup = (typeof GROUPS)[number];

/** How the button of a command looks and behaves. */
export interface ButtonSpec {
  /** Shown beside the icon. */
  readonly text?: string;
  readonly tone?: 'accent' | 'danger';
  /** A narrow toolbar still shows it. Other buttons must also be in the More menu. */
  readonly essential?: true;
  /** The button is marked when a flow that runs in this place has been edited. */
  readonly appliesEditsTo?: 'kernel' | 'deployment';
}

export interface EditorCommand {
  /** `verb-noun`; JupyterLab knows the command as `vgd:ID`, tests the button as `tool-ID`. */
  readonly id: string;
  /** The text shown in lists and menus. */
  readonly label: string | ((scope: Scope) => string);
  readonly group: CommandGroup;
  readonly icon?: string;
  /** Unique key chords such as `Mod+Shift+Z`. Mod is Ctrl, or Cmd on a Mac. */
  readonly keys?: readonly string[];
  /** A shortcut that the browser handles (copy, paste). It is only displayed. */
  readonly nativeKey?: string;
  /** Context menus that offer the command; `toolbar` is the More menu. */
  readonly menus?: readonly (MenuPlace | 'toolbar')[];
  /** Id of the submenu that holds it, in the menus that have that submenu. */
  readonly submenu?: string;
  readonly button?: ButtonSpec;
  /** The command edits the tab, so it is disabled while the tab is locked. */
  readonly edits?: true;
  /** Whether the command appears in menus, lists and toolbars. Defaults to true. */
  readonly offered?: (scope: Scope) => boolean;
  /** Whether the command is enabled or grayed out. Defaults to true. */
  readonly enabled?: (scope: Scope) => boolean;
  /** Makes the command a toggle, and returns its state. */
  readonly toggled?: (scope: Scope) => boolean;
  readonly run: (scope: Scope) => void;
}

export function labelOf(command: EditorCommand, scope: Scope): string {
  return typeof command.label === 'string' ? command.label : command.label(scope);
}

export function isOffered(command: EditorCommand, scope: Scope): boolean {
  return command.offered?.(scope) ?? true;
}

export function isEnabled(command: EditorCommand, scope: Scope): boolean {
  if (command.edits && scope.locked) return false;
  return isOffered(command, scope) && (command.enabled?.(scope) ?? true);
}

const SHOWN_KEYS: readonly (readonly [string, string])[] = [
  ['Mod', 'Ctrl'],
  ['Delete', 'Del'],
  ['ArrowLeft', '←'],
  ['ArrowRight', '→'],
  ['ArrowUp', '↑'],
  ['ArrowDown', '↓'],
  ['PageUp', 'PgUp'],
  ['PageDown', 'PgDn']
];

/** Formats a command's shortcut for display. */
export function keyText(command: EditorCommand): string {
  const chord = command.keys?.[0] ?? command.nativeKey ?? '';
  return SHOWN_KEYS.reduce((text, [key, shown]) => text.replace(key, shown), chord);
}

export function hasNodes({ graph }: Scope): boolean {
  return graph.selected.size > 0;
}

/** Whether any nodes or wires are selected. */
export function hasSelection({ graph }: Scope): boolean {
  return graph.selected.size > 0 || graph.selectedWires.length > 0;
}
