/** The docked canvases of this page, as the cell outputs and the writer of cells see them. */

import type { NotebookPanel } from '@jupyterlab/notebook';
import type { Widget } from '@lumino/widgets';
import { Emitter } from '../../model/emitter.js';
import type { OutputPlace } from '../output/notebook.js';

/** Identifies the output of a flow in its notebook, also after the cell has run again. */
export interface FlowAddress {
  /** The ID of the cell. */
  readonly cell: string;
  readonly title: string;
}

export interface Dock extends Widget {
  readonly notebook: NotebookPanel;
  readonly address: FlowAddress;
  /** The ID of the flow's widget in the kernel, or empty. */
  readonly widget: string;
  /** Its flow's last node is selected at first, which shows its table. */
  readonly selectsLast?: boolean;
  /** It shows its data itself, and only when there is some, unless the user opens the Table panel. */
  readonly hasOwnTable?: boolean;
  /** The cell whose output it shows, if that still exists. */
  place(): OutputPlace | null;
}

export const DOCK_CANVAS = 'vgd:dock-canvas';

export const docks = new Set<Dock>();

/** Emits when a dock opens, closes or shows another flow. */
export const docksChanged = new Emitter();

/** Returns the dock that shows a flow. Other cells may show the same widget. */
export function dockOf(
  notebook: NotebookPanel,
  { cell, title }: FlowAddress,
  widget = ''
): Dock | undefined {
  return [...docks].find(dock => {
    const isSameOutput = dock.address.cell === cell && dock.address.title === title;
    const isSameWidget = widget !== '' && dock.widget === widget;
    return dock.notebook === notebook && (isSameOutput || isSameWidget);
  });
}

export function hasDock(notebook: NotebookPanel): boolean {
  return [...docks].some(dock => dock.notebook === notebook);
}
