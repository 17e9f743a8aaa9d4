import { fireEvent, screen, waitFor } from '@testing-library/react';
import { describe, expect, it, vi } from 'vitest';
import type { Host } from '../../../../../labextension/src/canvas/host.js';
import tableExtras from '../../../../../labextension/src/features/tables/extras/index.js';
import { parsePalette } from '../../../../../labextension/src/model/palette.js';
import { showEditor } from '../../../canvas/host.js';

const PALETTE = parsePalette([
  {
    ...{ type: 'step', previews: true, defaults: {} },
    schema: { properties: { column: { type: 'string', default: '' } } }
  }
]);
const PLAN = {
  renames: { price: 'cost' },
  changes: { b: { column: 'cost' }, c: { column: 'cost' } },
  manual: ['my query']
};

describe('renaming a column', () => {
  it('offers to rename it in the later steps, as one undo step', async () => {
    const ask = vi.fn<Host['ask']>(name => Promise.resolve(name === 'table.rename' ? PLAN : {}));
    const step = { type: 'step', z: 't', y: 1, column: 'price' };
    const entries = [
      { ...step, id: 'a', x: 1, wires: [['b']] },
      { ...step, id: 'b', x: 300, wires: [['c']] },
      { ...step, id: 'c', x: 600, wires: [[]] }
    ];
    const parts = { codeEditor: vi.fn(), fileList: vi.fn(), addFiles: vi.fn(), ...tableExtras };
    const { doc } = showEditor(entries, PALETTE, { ask, extras: () => Promise.resolve(parts) });
    const columns = (): unknown[] =>
      entries.map(({ id }) => doc.getSnapshot().byId.get(id)?.['column']);
    fireEvent.doubleClick(screen.getByTestId('node-a'));
    fireEvent.change(screen.getByTestId('field-column'), { target: { value: 'cost' } });
    fireEvent.click(screen.getByTestId('form-done'));
    const offer = await screen.findByText('Rename in 2 later steps');
    expect(screen.getByTestId('notice').textContent).toContain('“cost”. Check “my query”');
    expect(columns()).toEqual(['cost', 'price', 'price']);
    fireEvent.click(offer);
    await waitFor(() => {
      expect(columns()).toEqual(['cost', 'cost', 'cost']);
    });
    doc.undo();
    expect(columns()).toEqual(['cost', 'price', 'price']);
  });
});
