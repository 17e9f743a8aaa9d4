import { YNotebook, type ISharedCodeCell } from '@jupyter/ydoc';
import { describe, expect, it } from 'vitest';
import { isPython, usesPackage } from '../../../labextension/src/lab/cell/flowUse.js';
import { findOutput } from '../../../labextension/src/lab/dock/findOutput.js';
import { FLOW_MIME } from '../../../labextension/src/lab/output/savedFlow.js';

/** Returns code cells `c0`, `c1` and so on, which show flows with these titles. */
function cellsShowing(...titles: readonly string[][]): ISharedCodeCell[] {
  const notebook = YNotebook.create();
  return titles.map((shown, index) => {
    const outputs = shown.map(title => ({
      output_type: 'display_data',
      data: { [FLOW_MIME]: { title } },
      metadata: {}
    }));
    return notebook.addCell({
      id: `c${index}`,
      cell_type: 'code',
      source: '',
      outputs
    }) as ISharedCodeCell;
  });
}

describe('a docked canvas', () => {
  const address = { cell: 'c1', title: 'sales' };

  it('shows the flow with its title in its own cell', () => {
    const cells = cellsShowing(['sales'], ['stock', 'sales']);
    expect(findOutput(cells, address)).toMatchObject({ cell: 'c1', index: 1 });
  });

  it('waits while its cell has no output', () => {
    expect(findOutput(cellsShowing(['sales'], []), address)).toBeUndefined();
  });

  it('follows a renamed flow once the cell has finished', () => {
    const cells = cellsShowing([], ['revenue']);
    expect(findOutput(cells, address)?.title).toBe('revenue');
    for (const cell of cells) cell.executionState = 'running';
    expect(findOutput(cells, address)).toBeUndefined();
  });

  it('finds its flow in another cell if its own is gone', () => {
    expect(findOutput(cellsShowing(['stock', 'sales']), address)).toMatchObject({
      cell: 'c0',
      index: 1
    });
    expect(findOutput(cellsShowing(['stock']), address)).toBeUndefined();
  });
});

describe('the sources of all cells are sent with an execution', () => {
  it.each(['import vgd_kernel as v', 'f = Flow()', '%%flow', '%vgd status', 'flow = build()'])(
    'for %s',
    source => {
      expect(usesPackage(source)).toBe(true);
    }
  );

  it.each(['import tensorflow as tf', 'import mlflow', 'workflow = 1  # cash flow', 'avgdist = 2'])(
    'not for %s',
    source => {
      expect(usesPackage(source)).toBe(false);
    }
  );

  it('only to Python', () => {
    const notebook = YNotebook.create();
    expect(isPython(notebook)).toBe(true);
    notebook.setMetadata('kernelspec', { name: 'ir', display_name: 'R', language: 'R' });
    expect(isPython(notebook)).toBe(false);
  });
});
