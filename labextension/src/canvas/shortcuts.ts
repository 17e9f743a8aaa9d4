/** Keys of the canvas. A key that does something here goes no further. */

import type { KeyboardEvent } from 'react';
import type { Point } from '../model/geometry.js';
import { hasSelection, isEnabled, type Scope } from './commands/command.js';
import { commandOfKey } from './commands/index.js';

const DIRECTIONS: Readonly<Record<string, Point>> = {
  ArrowLeft: { x: -1, y: 0 },
  ArrowRight: { x: 1, y: 0 },
  ArrowUp: { x: 0, y: -1 },
  ArrowDown: { x: 0, y: 1 }
};

/** One step of the grid, or React Flow's step without one; with Shift four of them, as there. */
function stepOf(event: KeyboardEvent, snap: boolean): Point | null {
  const direction = DIRECTIONS[event.key];
  const length = (snap ? 10 : 5) * (event.shiftKey ? 4 : 1);
  return direction ? { x: direction.x * length, y: direction.y * length } : null;
}

/** Carries out what a key means; tells whether it meant anything. */
export function handleKey(event: KeyboardEvent, scope: Scope): boolean {
  const { actions, graph, ui } = scope;
  if (event.key === 'Escape') {
    const isOpen = Boolean(ui.chooser ?? ui.menu ?? ui.panel ?? ui.giving) || ui.tool !== 'hand';
    if (isOpen) {
      ui.set({ chooser: null, menu: null, panel: null, editing: null, giving: null, tool: 'hand' });
    } else if (hasSelection(scope)) graph.select([]);
    else ui.set({ large: false });
    return true;
  }
  if (isTyping(event.target) && event.key !== 'F6') return false;
  const command = commandOfKey(chordOf(event));
  if (command) {
    if (isEnabled(command, scope)) command.run(scope);
    return true;
  }
  const step = stepOf(event, ui.snap);
  if (step && graph.selected.size > 0 && !isNode(event.target)) {
    actions.move(step);
    return true;
  }
  const [first] = graph.selected;
  if (event.key === 'Enter' && first !== undefined && !hasOwnEnter(event.target)) {
    actions.open(first);
    return true;
  }
  return false;
}

/**
 * `Mod+Shift+Z`; a sign that needs Shift to be typed (`+`) is named without it. With Alt the key
 * counts, not its sign: on a Mac `Alt+C` types ç.
 */
export function chordOf(
  event: Pick<KeyboardEvent, 'key' | 'ctrlKey' | 'metaKey' | 'altKey' | 'shiftKey'> & {
    readonly code?: string;
  }
): string {
  const letter = event.altKey ? /^Key([A-Z])$/.exec(event.code ?? '')?.[1] : undefined;
  const key = letter ?? (event.key.length === 1 ? event.key.toUpperCase() : event.key);
  const named = event.key.length > 1 || /[A-Z]/.test(key);
  return [
    event.ctrlKey || event.metaKey ? 'Mod' : '',
    event.altKey ? 'Alt' : '',
    event.shiftKey && named ? 'Shift' : '',
    key
  ]
    .filter(Boolean)
    .join('+');
}

/** React Flow itself moves nodes by arrow keys while one of them has the focus. */
function isNode(target: EventTarget): boolean {
  return (
    target instanceof Element &&
    target.closest('.react-flow__node, .react-flow__nodesselection') !== null
  );
}

export function isTyping(target: EventTarget | null): boolean {
  return (
    target instanceof HTMLElement &&
    (target.isContentEditable || target.matches('input, textarea, select'))
  );
}

/** Buttons are pressed by the key, wires selected. */
function hasOwnEnter(target: EventTarget): boolean {
  return (
    target instanceof Element &&
    target.matches('button, a, [role="button"].vgd-palette-item, .react-flow__edge')
  );
}
