/**
 * Finds the notebook or console that contains an output, updates the stored output and runs the
 * cells up to it, without importing their packages.
 */

import type { JupyterFrontEnd } from '@jupyterlab/application';
import type { ISessionContext } from '@jupyterlab/apputils';
import type { YCodeCell } from '@jupyter/ydoc';
import type { DocumentRegistry } from '@jupyterlab/docregistry';
import type { PartialJSONObject } from '@lumino/coreutils';
import type { Widget } from '@lumino/widgets';
import { isObject, sameJson, textOf } from '../../model/entry.js';

interface Cell extends Widget {
  readonly model: { readonly type: string; readonly sharedModel: YCodeCell };
  readonly outputArea?: { readonly widgets: readonly Widget[] };
}

interface Model {
  dirty: boolean;
  /** A server saves it by itself, a moment after each change. */
  readonly collaborative?: boolean;
}

/** A notebook, or a console, which has no cells to run again. */
export interface OutputHost extends Widget {
  readonly sessionContext: ISessionContext;
  readonly context?: Pick<DocumentRegistry.Context, 'path' | 'save' | 'isDisposed'> & {
    readonly model: Model;
  };
  readonly content?: object;
}

interface Cells {
  readonly widgets: readonly Cell[];
  activeCellIndex: number;
  deselectAll(): void;
}

/** The cells of a notebook; null for a console. */
export function cellsOf({ content }: OutputHost): Cells | null {
  return content && 'activeCellIndex' in content ? (content as Cells) : null;
}

/** Finds the notebook or console around an output, also for a copy of the output in a tab of its own. */
export function outputHostOf(shell: JupyterFrontEnd.IShell, node: Node): OutputHost | null {
  const panels = [...shell.widgets('main')] as (Partial<OutputHost> & Widget)[];
  const around = panels.find(panel => panel.node.contains(node));
  if (!around || around.sessionContext) return (around as OutputHost | undefined) ?? null;
  const copy = [around, around.content].find(each => isObject(each) && 'path' in each);
  const path = (copy as { path?: string } | undefined)?.path;
  const source = panels.find(panel => panel.sessionContext && panel.context?.path === path);
  return (source as OutputHost | undefined) ?? null;
}

/**
 * Updates an output's stored data without rendering it again.
 *
 * `IMimeModel.setData` replaces the output in the shared notebook, so every edit would destroy the
 * canvas of all collaborators.
 */
export function storeOutput(notebook: OutputHost, node: Node, data: PartialJSONObject): void {
  const cell = cellOf(notebook, node);
  const index = cell?.outputArea?.widgets.findIndex(output => output.node.contains(node)) ?? -1;
  if (!cell || index < 0) return;
  const { sharedModel } = cell.model;
  const outputs = sharedModel.ymodel.get('outputs') as Outputs;
  const output = outputs.get(index);
  const before = output?.get('data');
  if (!output || !isObject(before)) return;
  const after = { ...before, ...data };
  if (sameJson(before, after)) return;
  sharedModel.transact(() => {
    output.set('data', after);
  }, false);
  if (notebook.context) notebook.context.model.dirty = true;
}

/** Marks the notebook dirty now, so that closing it prompts even before the output is updated. */
export function markChanged({ context }: OutputHost): void {
  if (context && !context.model.collaborative) context.model.dirty = true;
}

interface Outputs {
  get(
    index: number
  ): { get(key: string): unknown; set(key: string, value: unknown): void } | undefined;
}

/** Runs all cells up to and including an output's cell. Returns the error text, or empty. */
export async function runCellsTo(
  app: JupyterFrontEnd,
  notebook: OutputHost,
  node: Node
): Promise<string> {
  const content = cellsOf(notebook);
  const cell = cellOf(notebook, node);
  if (!content || !cell) return 'The cell that created this flow no longer exists.';
  return runCells(app, notebook, content.widgets.slice(0, content.widgets.indexOf(cell) + 1));
}

/** Runs cells of a notebook until one fails. Returns the error text, or empty. */
export async function runCells(
  app: JupyterFrontEnd,
  notebook: OutputHost,
  cells: readonly Widget[]
): Promise<string> {
  const content = cellsOf(notebook);
  if (!content) return '';
  app.shell.activateById(notebook.id);
  content.deselectAll();
  // one by one: JupyterLab clears the outputs of all that it is asked to run, also after an error
  for (const each of content.widgets.filter(cell => cells.includes(cell))) {
    if (each.model.type !== 'code') continue;
    content.activeCellIndex = content.widgets.indexOf(each);
    await app.commands.execute('notebook:run-cell');
    const error = errorOf(each);
    if (error) return error;
  }
  return '';
}

/** Whether an output's cell is running now, which means that the kernel has its flow. */
export function isFresh(surroundings: OutputHost, node: Node): boolean {
  if (!cellsOf(surroundings)) return true; // a console has no saved outputs
  const cell: Partial<YCodeCell> | undefined = cellOf(surroundings, node)?.model.sharedModel;
  // JupyterLab 4.2 has no execution state
  return cell?.executionState ? cell.executionState === 'running' : cell?.execution_count === null;
}

function cellOf(notebook: OutputHost, node: Node): Cell | null {
  return cellsOf(notebook)?.widgets.find(cell => cell.node.contains(node)) ?? null;
}

function errorOf(cell: Cell): string {
  if (cell.model.type !== 'code') return '';
  const error = cell.model.sharedModel.getOutputs().find(each => each.output_type === 'error');
  if (!error) return '';
  const count = cell.model.sharedModel.execution_count;
  return `Cell [${count ?? ' '}] failed: ${textOf(error['ename'])}: ${textOf(error['evalue'])}`;
}
