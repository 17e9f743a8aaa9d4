import { fireEvent, render, screen, waitFor } from '@testing-library/react';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { FlowEditor } from '../../../labextension/src/canvas/FlowEditor.js';
import type { Host } from '../../../labextension/src/canvas/host.js';
import { SLOTS } from '../../../labextension/src/canvas/slots.js';
import type { JsonObject } from '../../../labextension/src/model/entry.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import type { GridValue } from '../../../labextension/src/model/gridValues.js';
import { Live } from '../../../labextension/src/model/live.js';
import { askedHost, type Answers } from '../askedHost.js';
import { ENTRIES, PALETTE } from '../samples.js';

const ROWS = 2_000_000;
const WIDTH = 300;

const MESSAGE = { ref: 't', number: 1, time: 1, kind: 'table', preview: {}, omitted: '' };
const SHAPE = {
  rows: ROWS,
  columns: Array.from({ length: WIDTH }, (_, at) => ({
    name: `c${at}`,
    type: 'object',
    kind: at === 1 ? 'text' : 'number'
  }))
};
const ANSWERS: Answers = {
  'data.node': () => ({
    inputs: [],
    outputs: [{ port: 0, sender: '', count: 1, messages: [MESSAGE] }],
    errors: [],
    error_count: 0
  }),
  'data.table': () => SHAPE,
  'data.rows': ({ start }) => {
    const rows = Array.from({ length: 100 }, (_, at) => Number(start) + at);
    const cells = rows.map(row => [`${row}.5`, row === 0 ? '[secret]' : `v${row}`]);
    return { total: ROWS, labels: rows.map(String), cells };
  },
  'data.column': ({ column }) => ({
    ...{ count: 10, missing: 3, distinct: 2 },
    top: [
      ['[secret]', 6],
      ['UK', 4]
    ],
    ...(column === 0 && { histogram: [6, 4], $editors: { edges: ['0', '5', '10'] } })
  }),
  'data.sum': () => ({ numbers: ROWS, $editors: { sum: '2000000000000' } })
};

let host: Host;
let values: GridValue[];
const installed = [...SLOTS.valueActions];

beforeEach(() => {
  values = [];
  SLOTS.valueActions.splice(0, Infinity, ({ value }) => [
    [{ id: 'take', label: 'Take', group: 'Insert', run: () => values.push(value) }]
  ]);
});
afterEach(() => {
  SLOTS.valueActions.splice(0, Infinity, ...installed);
});

async function show(answers: Answers = {}, readOnly = false): Promise<HTMLElement> {
  const doc = new FlowDoc();
  doc.load(JSON.stringify(ENTRIES));
  const live = new Live(callback => {
    callback();
  });
  host = { ...askedHost({ ...ANSWERS, ...answers }), readOnly };
  render(<FlowEditor store={doc} live={live} palette={PALETTE} host={host} dark={false} />);
  fireEvent.contextMenu(screen.getByTestId('node-a'));
  await screen.findAllByTitle('UK: 4 rows (40%)');
  return screen.getByTestId('data-grid');
}

const asked = (question: string): (JsonObject | undefined)[] =>
  vi
    .mocked(host.ask)
    .mock.calls.filter(([name]) => name === question)
    .map(([, args]) => args);

const bar = (index: number): HTMLElement => screen.getAllByTestId('data-bar')[index] as HTMLElement;

async function expectSummary(text: string): Promise<void> {
  await waitFor(() => {
    expect(screen.getByTestId('data-selection').textContent).toBe(text);
  });
}

describe('the grid', () => {
  it('profiles only the columns in view, and a streamed table only by its first rows', async () => {
    await show({ 'data.table': () => ({ ...SHAPE, sample_rows: 10_000 }) });
    const shown = screen.getAllByRole('columnheader').length - 1;
    await waitFor(() => {
      expect(screen.getAllByText('2 distinct')).toHaveLength(shown);
    });
    expect(shown).toBeLessThan(12);
    expect(asked('data.column').map(args => args?.['sample'])).toEqual(Array(shown).fill(true));
    expect(screen.getByTestId('data-caveat').textContent).toContain('first 10,000 rows');
  });

  it('says that the figures of a cut table cover only its rows', async () => {
    await show({ 'data.table': () => ({ ...SHAPE, is_cut: true }) });
    expect(screen.getByTestId('data-caveat').textContent).toContain('not the whole table');
    fireEvent.click(screen.getByTitle('Statistics for c0 (stored as object)'));
    await screen.findByText('only these rows: 13');
  });

  it('offers the actions of a bar, a cell and the empty cells, but not of a secret', async () => {
    await show();
    const take = (): boolean => fireEvent.click(screen.getByTestId('menu-take'));
    fireEvent.click(bar(1));
    take();
    fireEvent.click(screen.getAllByTestId('data-empty')[0] as HTMLElement);
    take();
    fireEvent.contextMenu(screen.getByText('v2'));
    take();
    expect(values).toEqual([
      { kind: 'range', type: 'number', from: '5', to: '10' },
      { kind: 'empty' },
      { kind: 'value', type: 'text', text: 'v2' }
    ]);
    fireEvent.click(bar(2));
    expect(screen.queryByTestId('value-menu')).toBeNull();
    fireEvent.contextMenu(screen.getByText('[secret]'));
    expect(screen.getByTestId('value-menu').textContent).not.toContain('Take');
  });

  it('sums the cells at hand itself, asks for larger sums, and limits a copy', async () => {
    const grid = await show();
    fireEvent.pointerDown(screen.getByText('1.5'));
    fireEvent.keyDown(grid, { key: 'ArrowDown', shiftKey: true });
    fireEvent.keyDown(grid, { key: 'ArrowRight', shiftKey: true });
    await expectSummary('4 cells selected · Sum of 2 numbers: 4');
    fireEvent.keyDown(grid, { key: 'ArrowLeft' });
    fireEvent.keyDown(grid, { key: ' ', ctrlKey: true });
    await expectSummary('2,000,000 cells selected · Sum of 2,000,000 numbers: 2,000,000,000,000');
    expect(asked('data.sum')).toMatchObject([{ start: 0, count: ROWS, columns: [0] }]);
    fireEvent.keyDown(grid, { key: 'c', ctrlKey: true });
    await screen.findByText(/You can copy up to 1,000,000 cells/);
    expect(asked('data.cells')).toEqual([]);
  });

  it('copies a wide selection in pages that the kernel accepts', async () => {
    const grid = await show({ 'data.cells': () => ({ cells: [] }) });
    fireEvent.pointerDown(screen.getByText('0.5'));
    for (let row = 1; row < 100; row += 1) {
      fireEvent.keyDown(grid, { key: 'ArrowDown', shiftKey: true });
    }
    fireEvent.keyDown(grid, { key: 'ArrowRight', shiftKey: true, ctrlKey: true });
    fireEvent.keyDown(grid, { key: 'c', ctrlKey: true });
    await waitFor(() => {
      expect(asked('data.cells').map(args => args?.['count'])).toEqual([66, 34]);
    });
  });

  it('separates thousands, and gives a command the plain value', async () => {
    const columns = SHAPE.columns.map(column => ({ ...column, has_separators: true }));
    await show({
      'data.table': () => ({ ...SHAPE, columns }),
      'data.rows': () => ({ total: 1, labels: ['0'], cells: [['5033330.6', 'x']] })
    });
    fireEvent.contextMenu(screen.getByText('5,033,330.6'));
    fireEvent.click(screen.getByText('Take'));
    expect(values).toMatchObject([{ text: '5033330.6' }]);
  });

  it('lets a viewer freeze and select, but offers no step', async () => {
    const grid = await show({ 'data.sum': () => ({ numbers: ROWS }) }, true);
    fireEvent.click(bar(1));
    expect(screen.queryByTestId('value-menu')).toBeNull();
    fireEvent.contextMenu(screen.getByTitle('Sort by c1'));
    fireEvent.click(screen.getByTestId('menu-freeze-column'));
    expect(screen.getAllByRole('gridcell')[0]?.textContent).toBe('[secret]');
    fireEvent.pointerDown(screen.getByText('1.5'));
    fireEvent.keyDown(grid, { key: ' ', ctrlKey: true });
    await screen.findByText(/Only users who can edit get the sum/);
  });
});
