import { createStandaloneCell, YCodeCell } from '@jupyter/ydoc';
import type { NotebookPanel } from '@jupyterlab/notebook';
import { describe, expect, it } from 'vitest';
import { writeCells, type CellChange } from '../../../labextension/src/lab/cell/cellWriter.js';

function notebook(...sources: readonly string[]): { panel: NotebookPanel; cells: YCodeCell[] } {
  const cells = sources
    .map((source, index) => createStandaloneCell({ id: `c${index}`, cell_type: 'code', source }))
    .filter(cell => cell instanceof YCodeCell);
  const widgets = cells.map(sharedModel => ({ model: { type: 'code', sharedModel } }));
  const panel = { node: document.createElement('div'), content: { widgets } };
  return { panel: panel as unknown as NotebookPanel, cells };
}

const change = (id: string, before: string): CellChange => ({
  id,
  before,
  replacements: [
    { start: 0, end: 1, text: 'first' },
    { start: 4, end: 5, text: '22' }
  ]
});

describe('a canvas writes into its notebook', () => {
  it('changes the cell with the ID, as one undo step of its own', () => {
    const { panel, cells } = notebook('a = 1', 'a = ');
    cells[1]?.updateSource(4, 4, '1');
    writeCells(panel, [change('c1', 'a = 1')]);
    expect(cells.map(cell => cell.source)).toEqual(['a = 1', 'first = 22']);
    cells[1]?.undo();
    expect(cells[1]?.source).toBe('a = 1');
  });

  it('restores the text when the kernel does not commit, unless it was typed in since', () => {
    const { panel, cells } = notebook('a = 1', 'b = 1');
    const restore = writeCells(panel, [change('c0', 'a = 1'), change('c1', 'b = 1')]);
    cells[1]?.updateSource(0, 0, '#');
    restore();
    expect(cells.map(cell => cell.source)).toEqual(['a = 1', '#first = 22']);
  });

  it.each<[string, (cell: YCodeCell) => unknown]>([
    ['has changed', cell => (cell.source = 'b = 2')],
    [
      'read-only',
      cell => {
        cell.setMetadata('editable', false);
      }
    ],
    ['running', cell => (cell.executionState = 'running')],
    ['deleted', cell => cell.ymodel.set('id', 'other')]
  ])('changes no cell if one of them refuses: %s', (reason, prepare) => {
    const { panel, cells } = notebook('a = 1', 'b = 1');
    if (cells[1]) prepare(cells[1]);
    expect(() => writeCells(panel, [change('c0', 'a = 1'), change('c1', 'b = 1')])).toThrow(reason);
    expect(cells[0]?.source).toBe('a = 1');
  });
});
