/** The panels of the side bar: each is a title, a button and a body (`bodies.ts`). */

import type { Panel } from '../ui.js';

export interface PanelSpec {
  readonly id: Panel;
  readonly title: string;
  /** What the button and the command are called. */
  readonly label: string;
  readonly icon: string;
  /** Panels of a family stand side by side as tabs; the first has the button. */
  readonly family?: 'watch' | 'lists';
  readonly keys?: readonly string[];
  /** Makes the status below nodes of these types a link to the panel. */
  readonly statusLink?: { readonly types: RegExp; readonly title: string };
}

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
    id: 'peek',
    title: 'Node',
    label: 'Messages in and out of a node',
    icon: 'eye',
    family: 'watch'
  },
  {
    id: 'breakpoints',
    title: 'Breakpoints',
    label: 'Breakpoints and held messages',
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
  { id: 'trace', title: 'Trace', label: 'The way of a message', icon: 'path', family: 'watch' },
  {
    id: 'tests',
    title: 'Tests',
    label: 'Test cases',
    icon: 'check',
    family: 'watch'
  },
  { id: 'output', title: 'Pictures', label: 'Pictures', icon: 'chart' },
  {
    id: 'history',
    title: 'History',
    label: 'History of the flow',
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

/** Panels that have a button in the toolbar: of a family the first. */
export function panelButtons(): PanelSpec[] {
  return PANELS.filter(
    (panel, index) =>
      !panel.family || PANELS.findIndex(({ family }) => family === panel.family) === index
  );
}

/** Whether a panel lists what is in the flow: a form that is opened from it leads back to it. */
export function isList(panel: Panel): boolean {
  return PANELS.some(({ id, family }) => id === panel && family === 'lists');
}
