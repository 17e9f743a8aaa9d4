import { fireEvent, screen, waitFor } from '@testing-library/react';
import { describe, expect, it } from 'vitest';
import { remedyFields } from '../../../../../labextension/src/features/tables/model/remedies.js';
import type { JsonObject } from '../../../../../labextension/src/model/entry.js';
import { parsePalette } from '../../../../../labextension/src/model/palette.js';
import { askedHost } from '../../../askedHost.js';
import { showEditor, type Shown } from '../../../canvas/host.js';

const step = (type: string, properties = {}): object => ({
  ...{ type, previews: true, inputs: 1, outputs: 1, defaults: {} },
  schema: { properties }
});
const PALETTE = parsePalette([
  step('read table'),
  step('clean table'),
  step('sum'),
  step('join', { right: { type: 'string', 'x-vgd': { widget: 'sender' } } })
]);
const node = (id: string, type: string, x: number, to: string[], more = {}): object => ({
  ...{ id, type, z: 't', x, y: id === 'shops' ? 200 : 100, wires: [to] },
  ...more
});
const ENTRIES = [
  { id: 't', type: 'tab' },
  node('orders', 'read table', 100, ['join']),
  node('shops', 'read table', 100, ['join']),
  node('join', 'join', 300, ['sum'], { right: 'shops' }),
  node('sum', 'sum', 500, [])
];
const REMEDY = { label: 'Fix it', code: 'fix=1', fields: { fix: 1 }, upstream: '', insert: '' };

function fail(id: string, remedy: JsonObject, input = ''): Shown {
  const refusal = { remedies: [{ ...REMEDY, ...remedy }], rows: 3, column: 'price', input };
  const empty = { inputs: [], outputs: [], errors: [], error_count: 0, note: '' };
  const host = askedHost({
    'data.node': ({ node: asked }) =>
      asked === id
        ? { ...empty, errors: [{ text: 'Bad.', time: 1, message: null }], error_count: 1 }
        : { ...empty, outputs: [{ port: 0, count: 1, messages: [{ ref: 'r', time: 0 }] }] },
    'data.table': ({ node: asked }) => ({
      columns: [{ name: asked === 'orders' ? 'price' : 'shop' }]
    }),
    'data.refusal': () => refusal,
    'data.view': ({ kind }) => ({ summary: `The ${kind as string} rows`, ref: '' }),
    'table.preview': () => ({ problem: { text: 'Bad.', refusal } })
  });
  const shown = showEditor(ENTRIES, PALETTE, host);
  fireEvent.contextMenu(screen.getByTestId(`node-${id}`));
  return shown;
}

async function apply({ doc }: Shown): Promise<string[]> {
  fireEvent.click(await screen.findByText('Fix it'));
  const fixed = (): string[] => doc.getSnapshot().entries.flatMap(it => (it['fix'] ? it.id : []));
  await waitFor(() => {
    expect(fixed()).not.toEqual([]);
  });
  return fixed();
}

describe('a failed step', () => {
  it('leads to its rows, and takes a remedy', async () => {
    const shown = fail('sum', {});
    fireEvent.click(await screen.findByText('Show 3 rows'));
    await screen.findByText('The refused rows');
    expect(await apply(shown)).toEqual(['sum']);
  });

  it('changes only the readers that have the column', async () => {
    expect(await apply(fail('sum', { upstream: 'read table' }))).toEqual(['orders']);
  });

  it('gets a new step on the input of a join that has the rows', async () => {
    const shown = fail('join', { insert: 'clean table' }, 'second');
    const [added = ''] = await apply(shown);
    const { byId } = shown.doc.getSnapshot();
    expect(byId.get('shops')?.['wires']).toEqual([[added]]);
    expect(byId.get('join')?.['right']).toBe(added);
    shown.run('undo');
    expect(shown.ids()).not.toContain(added);
  });

  it('offers the remedy in its form, and closes that', async () => {
    const shown = fail('sum', {});
    fireEvent.doubleClick(screen.getByTestId('node-sum'));
    await screen.findByTestId('table-preview');
    expect(await apply(shown)).toEqual(['sum']);
    expect(screen.queryByTestId('form-done')).toBeNull();
  });
});

it('sets fields by their paths, and adds to lists', () => {
  const fields = { 'rules.1.decimal': ',', 'rules.1.to': 'x', optional: ['b', 'c'] };
  const current = { rules: [{ a: 1 }, { a: 2 }], optional: ['a', 'b'], other: 1 };
  expect(remedyFields({ ...REMEDY, fields }, current)).toEqual({
    rules: [{ a: 1 }, { a: 2, decimal: ',', to: 'x' }],
    optional: ['a', 'b', 'c']
  });
});
