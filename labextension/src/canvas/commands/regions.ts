/** Commands that move the focus between the areas of the editor (F6). */

import type { EditorCommand, Scope } from './command.js';
import { focusedElement } from '../shadowDom.js';

/** The parts, in the order in which F6 goes through them. */
const REGIONS = [
  '.vgd-toolbar',
  '.vgd-palette',
  '.vgd-tabs',
  '.vgd-conflicts',
  '.vgd-messages',
  '.vgd-stage',
  '.vgd-view-tools',
  '.vgd-sidebar'
];

const FOCUSABLE = [
  'button:not(:disabled):not([tabindex="-1"])',
  'input:not(:disabled)',
  'select:not(:disabled)',
  '[tabindex="0"]'
].join();

function focusRegion({ root }: Scope, step: 1 | -1): void {
  const focused = focusedElement();
  const regions = REGIONS.flatMap(selector => root?.querySelector(selector) ?? []).filter(region =>
    region.querySelector(FOCUSABLE)
  );
  const at = regions.findIndex(region => region.contains(focused));
  const from = at < 0 && step < 0 ? 0 : at;
  const next = regions.at((from + step + regions.length) % regions.length);
  next?.querySelector<HTMLElement>(FOCUSABLE)?.focus();
}

export const REGION_COMMANDS: readonly EditorCommand[] = [
  {
    id: 'next-region',
    label: 'Focus next editor area',
    group: 'View',
    keys: ['F6'],
    run: scope => {
      focusRegion(scope, 1);
    }
  },
  {
    id: 'previous-region',
    label: 'Focus previous editor area',
    group: 'View',
    keys: ['Shift+F6'],
    run: scope => {
      focusRegion(scope, -1);
    }
  }
];
