import { fireEvent, screen, waitFor, within } from '@testing-library/react';
import { describe, expect, it, vi } from 'vitest';
import type { Host } from '../../../../../labextension/src/canvas/host.js';
import type { Json } from '../../../../../labextension/src/model/entry.js';
import { parsePalette } from '../../../../../labextension/src/model/palette.js';
import { showEditor, type Shown } from '../../../canvas/host.js';

const widget = (name: string, initial: Json, more: object = {}): object => ({
  default: initial,
  'x-vgd': { widget: name, ...more }
});
const PALETTE = parsePalette([
  {
    ...{ type: 'step', previews: true, defaults: {} },
    schema: {
      properties: {
        column: widget('column', ''),
        limit: widget('value', '', { of: 'column' }),
        among: widget('values', [], { of: 'column' }),
        drawn: widget('columns', '', { types: ['number'] }),
        separator: widget('guessed', '', { labels: { ';': 'semicolon' } })
      }
    }
  },
  { type: 'select columns', inputs: 1, outputs: 1, defaults: {} }
]);
const TABLE = {
  ...{ rows: 3, width: 3 },
  columns: [
    { name: 'shop', type: 'text', example: 'North', bars: [['North', 2]] },
    { name: 'price', type: 'number', example: '1.5', bars: [] },
    { name: 'count', type: 'number', example: '2', bars: [] }
  ],
  values: { shop: [['North', 2]] }
};
const ANSWER = { inputs: { '': TABLE }, result: TABLE, guesses: { separator: ';' } };

const field = (name: string): HTMLElement => screen.getByTestId(`field-${name}`);

function openForm(answer: Json, fields: object = {}): Shown {
  const ask = vi.fn<Host['ask']>().mockResolvedValue(answer);
  const entry = { id: 's', type: 'step', z: 't', x: 1, y: 1, ...fields };
  const shown = showEditor([entry], PALETTE, { ask, runPart: vi.fn() });
  fireEvent.doubleClick(screen.getByTestId('node-s'));
  return shown;
}

describe('a form that knows the table', () => {
  it('offers columns, values and guesses, and asks again with what was chosen', async () => {
    const { doc, host } = openForm(ANSWER, { drawn: 'gone' });
    await screen.findByText('3 rows, 3 columns');
    expect(field('separator').textContent).toContain('Detected: semicolon');
    fireEvent.change(field('column'), { target: { value: 1 } });
    fireEvent.click(within(field('among')).getByText('North'));
    expect(field('drawn').textContent).toMatch(/^gonenot in tableprice/);
    for (const name of ['count', 'price', 'gone']) {
      fireEvent.click(within(field('drawn')).getByText(name));
    }
    const chosen = { column: 'shop', among: ['North'], drawn: 'count, price' };
    await waitFor(() => {
      expect(vi.mocked(host.ask).mock.lastCall).toMatchObject(['table.preview', { entry: chosen }]);
    });
    fireEvent.click(screen.getByTestId('form-done'));
    expect(doc.getSnapshot().byId.get('s')).toMatchObject(chosen);
  });

  const price = Array.from({ length: 9 }, (_, at) => [`${at + 1}.125`, 1]);
  const WITH_COMMAS = {
    ...ANSWER,
    inputs: { '': { ...TABLE, values: { price }, notations: { price: ',' } } }
  };

  it.each([
    ['12.000', '12000'],
    ['1,500', '1.5'],
    ['2,125', '2.125']
  ])('reads %s as the file does, also in a list of values', async (typed, plain) => {
    const { doc } = openForm(WITH_COMMAS, { column: 'price' });
    fireEvent.change(field('limit'), { target: { value: typed } }); // before the preview
    await screen.findByText(`Read as ${plain}`);
    expect(field('limit')).toHaveProperty('value', typed);
    const list = within(field('among'));
    fireEvent.change(list.getByRole('searchbox'), { target: { value: typed } });
    expect(field('among').textContent).toContain(`Read as ${plain}`);
    fireEvent.click(list.getByText(plain));
    fireEvent.click(screen.getByTestId('form-done'));
    expect(doc.getSnapshot().byId.get('s')).toMatchObject({ limit: plain, among: [plain] });
  });

  it('takes the point of a stored or picked value for no thousands separator', async () => {
    const { doc } = openForm(WITH_COMMAS, { column: 'price', limit: '3.125' });
    await screen.findByText('Read as 3.125');
    expect(field('limit')).toHaveProperty('value', '3,125');
    fireEvent.change(field('limit'), { target: { value: '1.125' } });
    await screen.findByText('Read as 1125');
    fireEvent.change(field('limit-choices'), { target: { value: 0 } });
    fireEvent.click(screen.getByTestId('form-done'));
    expect(doc.getSnapshot().byId.get('s')?.['limit']).toBe('1.125');
  });

  it('lists the columns that the node offers in place of those of its first table', async () => {
    openForm({ ...ANSWER, offers: { drawn: ['cost'] } });
    await screen.findByText('3 rows, 3 columns');
    expect(field('drawn').textContent).toContain('cost');
    expect(field('drawn').textContent).not.toContain('price');
  });

  it('has the grid read the table of its preview, not that of a run', async () => {
    const { host } = openForm(null);
    vi.mocked(host.ask).mockImplementation(question =>
      question === 'table.preview'
        ? Promise.resolve({ ...ANSWER, result: { ...TABLE, ref: 'result/1' } })
        : Promise.reject(new Error('The table is gone.'))
    );
    await within(screen.getByTestId('table-preview')).findByText('The table is gone.');
    expect(host.ask).toHaveBeenCalledWith('table.data', {
      question: 'data.table',
      args: { node: 's', ref: 'result/1' }
    });
  });

  const DECIDED = { ...ANSWER, decision: { fields: { column: 'shop' }, text: 'Done saves it.' } };

  it.each([
    ['form-done', 'shop'],
    ['form-cancel', undefined]
  ])('saves a detected setting only on Done: %s', async (button, column) => {
    const { doc } = openForm(DECIDED);
    await screen.findByText('Done saves it.');
    fireEvent.click(screen.getByTestId(button));
    expect(doc.getSnapshot().byId.get('s')?.['column']).toBe(column);
  });

  async function openColumnMenu(answer: object): Promise<Shown> {
    const shown = openForm(null, { wires: [[]] });
    const shape = { rows: 0, columns: [{ name: 'shop', type: 'str', kind: 'text' }] };
    vi.mocked(shown.host.ask).mockImplementation((question, args) => {
      const result = { ...TABLE, ref: 'result/1' };
      if (question === 'table.preview') return Promise.resolve({ ...DECIDED, result, ...answer });
      if (args?.['question'] === 'data.table') return Promise.resolve(shape);
      return Promise.reject(new Error('No rows.'));
    });
    fireEvent.click(await screen.findByTestId('tool-column'));
    return shown;
  }

  it('is completed as by Done when a step is chosen in its preview', async () => {
    const { doc } = await openColumnMenu({ sendsTable: true });
    fireEvent.click(screen.getByTestId('menu-column-remove'));
    const [step, next] = doc.getSnapshot().entries.filter(({ type }) => type !== 'tab');
    expect(next).toMatchObject({ type: 'select columns', columns: ['shop'] });
    expect(step).toMatchObject({ column: 'shop', wires: [[next?.id]] });
    expect(screen.queryByTestId('node-form')).toBeNull();
  });

  it('says why a preview that is not its output offers no steps', async () => {
    await openColumnMenu({ sendsTable: false });
    expect(screen.getByTestId('menu-steps-hint').textContent).toBe('Close the form to add a step');
    expect(screen.queryByTestId('menu-column-remove')).toBeNull();
  });

  it('does not save what was detected for an earlier state of the form', async () => {
    const { doc } = openForm(DECIDED);
    await screen.findByText('Done saves it.');
    fireEvent.change(field('column'), { target: { value: 2 } });
    fireEvent.click(screen.getByTestId('form-done'));
    expect(doc.getSnapshot().byId.get('s')?.['column']).toBe('price');
  });

  it('says at the field what is wrong, and can be saved all the same', async () => {
    openForm({ problem: { text: 'no column "prise"', field: 'column' } });
    const finding = await screen.findByTestId('finding-column');
    expect(finding.textContent).toBe('no column "prise"');
    expect(screen.getByTestId('form-done')).toHaveProperty('disabled', false);
  });

  it('offers to run the steps that it cannot preview', async () => {
    const { host } = openForm({ needs: 'run' });
    fireEvent.click(await screen.findByTestId('table-run'));
    expect(host.runPart).toHaveBeenCalledWith('s', 'to', {});
  });

  it('has an address read only when the person agrees', async () => {
    const { host } = openForm({ needs: 'consent', address: 'memory://a.csv' });
    const button = await screen.findByTestId('table-consent');
    const lastArgs = (): unknown => vi.mocked(host.ask).mock.lastCall?.[1];
    expect(lastArgs()).toMatchObject({ addresses: [] });
    fireEvent.click(button);
    await waitFor(() => {
      expect(lastArgs()).toMatchObject({ addresses: ['memory://a.csv'] });
    });
  });
});
