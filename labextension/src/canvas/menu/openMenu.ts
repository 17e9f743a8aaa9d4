/** Opens the context menu where the right mouse button, or the menu key, was pressed. */

import type { MouseEvent as ReactMouseEvent } from 'react';
import type { MenuPlace, Ui } from '../ui.js';

export function openMenu(
  event: ReactMouseEvent | MouseEvent,
  ui: Ui,
  place: MenuPlace,
  target: string
): void {
  const editor = (event.target as Element).closest('.vgd-editor')?.getBoundingClientRect();
  event.preventDefault();
  event.stopPropagation();
  const x = event.clientX - (editor?.left ?? 0);
  const y = event.clientY - (editor?.top ?? 0);
  ui.set({ menu: { place, target, x, y } });
}
