/** The table of sidebar panels, with their titles and commands. Components are in `bodies.ts`. */

import type { Panel } from '../ui.js';

export interface PanelSpec {
  readonly id: Panel;
  readonly title: string;
  /** The label of its command. */
  readonly label: string;
  readonly icon: string;
  /** Its section in the side bar's menu. */
  readonly family?: 'watch' | 'lists';
  readonly keys?: readonly string[];
  /** Makes the status below nodes of these types a link to the panel. */
  readonly statusLink?: { readonly types: RegExp; readonly title: string };
}

/** The panels that have a tab. The others are in the menu after the tabs. */
export const TABS: readonly Panel[] = ['debug', 'problems', 'help'];

export const PANELS: PanelSpec[] = [
  { id: 'help', title: 'Help', label: 'Help', icon: 'info' },
  {
    id: 'debug',
    title: 'Messages',
    label: 'Debug messages',
    icon: 'debug',
    family: 'watch'
  },
  {
    id: 'breakpoints',
    title: 'Breakpoints',
    label: 'Breakpoints and paused messages',
    icon: 'breakpoint',
    family: 'watch'
  },
  {
    id: 'recording',
    title: 'Replay',
    label: 'Recording and replay',
    icon: 'record',
    family: 'watch'
  },
  {
    id: 'contexts',
    title: 'Context',
    label: 'Context data',
    icon: 'database',
    family: 'watch'
  },
  { id: 'trace', title: 'Trace', label: 'Message trace', icon: 'path', family: 'watch' },
  {
    id: 'tests',
    title: 'Tests',
    label: 'Test cases',
    icon: 'check',
    family: 'watch'
  },
  { id: 'output', title: 'Charts', label: 'Charts and images', icon: 'chart' },
  {
    id: 'history',
    title: 'History',
    label: 'Version history',
    icon: 'history'
  },
  { id: 'outline', title: 'Outline', label: 'Outline', icon: 'path', family: 'lists' },
  { id: 'problems', title: 'Problems', label: 'Problems', icon: 'catch', family: 'lists' },
  { id: 'config', title: 'Config nodes', label: 'Config nodes', icon: 'gear', family: 'lists' },
  {
    id: 'find',
    title: 'Find',
    label: 'Find and replace',
    icon: 'replace',
    family: 'lists',
    keys: ['Mod+Shift+F', 'Mod+H']
  }
];

/** Whether a panel lists entries. A form opened from such a panel returns to it. */
export function isList(panel: Panel): boolean {
  return PANELS.some(({ id, family }) => id === panel && family === 'lists');
}
