import { act, fireEvent, render, screen, waitFor, within } from '@testing-library/react';
import { Profiler } from 'react';
import { describe, expect, it, vi } from 'vitest';
import { FlowEditor } from '../../../labextension/src/canvas/FlowEditor.js';
import { NEW_CELL, type Host } from '../../../labextension/src/canvas/host.js';
import {
  textOf,
  type Entry,
  type Json,
  type JsonObject
} from '../../../labextension/src/model/entry.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import { IDLE, Live } from '../../../labextension/src/model/live.js';
import { gapText, pathsTo, runningId } from '../../../labextension/src/model/nodeData.js';
import { askedHost, type Answers } from '../askedHost.js';
import { ENTRIES, PALETTE } from '../samples.js';

let doc: FlowDoc;
let live: Live;
let host: Host;

const MILLION = 1_000_000;

const message = (number: number, kind: 'table' | 'message' = 'message') => ({
  ref: `${kind}-${number}`,
  number,
  time: number,
  kind,
  preview: { payload: number * 11 },
  omitted: '',
  is_shared: false
});
const port = (count: number, ...messages: ReturnType<typeof message>[]) => ({
  port: 0,
  sender: '',
  count,
  messages
});
const data = (more: JsonObject): Json => ({
  inputs: [],
  outputs: [],
  errors: [],
  error_count: 0,
  has_display: false,
  note: '',
  ...more
});

const TABLE: Answers = {
  'data.node': () =>
    data({ inputs: [port(1, message(1))], outputs: [port(1, message(1, 'table'))] }),
  'data.table': () => ({
    rows: MILLION,
    columns: ['int64', 'float64'].map(type => ({ name: 'n', type, kind: 'number' }))
  }),
  'data.rows': args => {
    const total = args['search'] ? 1 : MILLION;
    const start = Number(args['start']);
    const rows = Array.from({ length: Math.min(100, total - start) }, (_, at) => start + at);
    return { total, labels: rows.map(String), cells: rows.map(row => [`v${row}`, ['NaN']]) };
  },
  'data.column': () => ({ count: 7, missing: 3, max: '9007199254740993', top: [] }),
  'data.cell': () => 'rows = flow.output("a")'
};

async function show(answers: Answers, onDrawn: () => void = () => undefined): Promise<void> {
  doc = new FlowDoc();
  doc.load(JSON.stringify(ENTRIES));
  live = new Live(callback => {
    callback();
  });
  host = askedHost(answers);
  render(
    <Profiler id="editor" onRender={onDrawn}>
      <FlowEditor store={doc} live={live} palette={PALETTE} host={host} dark={false} />
    </Profiler>
  );
  fireEvent.contextMenu(screen.getByTestId('node-a'));
  await screen.findByTestId('data-in');
}

const asked = (question: string): (JsonObject | undefined)[] =>
  vi
    .mocked(host.ask)
    .mock.calls.filter(([name]) => name === question)
    .map(([, args]) => args);

describe('the data panel', () => {
  it('shows the warnings that the node added in its toolbar, and whole on a click', async () => {
    const table = (...warnings: string[]) => ({ ...message(1, 'table'), warnings });
    const [inputs, outputs] = [[port(1, table('Old.'))], [port(1, table('Old.', 'New.'))]];
    await show({ ...TABLE, 'data.node': () => data({ inputs, outputs }) });
    expect(screen.getByTestId('data-warnings').textContent).toBe('1 warningNew.');
    expect(screen.queryByTestId('data-note')).toBeNull();
    fireEvent.click(screen.getByTestId('data-warnings'));
    expect(screen.getByTestId('data-note').textContent).toBe('New.');
  });

  it('reaches the last of a million rows, and fetches only what is in view', async () => {
    await show(TABLE);
    await screen.findByText('v0');
    const grid = screen.getByTestId('data-grid');
    fireEvent.scroll(grid, { target: { scrollTop: 8_000_000 } });
    await screen.findByText('v999999');
    fireEvent.wheel(grid, { deltaY: -22 * 3 });
    expect(within(grid).getAllByRole('rowheader').at(-1)?.textContent).toBe('999998');
    expect(asked('data.rows').map(args => args?.['start'])).toEqual([0, 999_900]);
    expect(within(grid).getAllByRole('row').length).toBeLessThan(20);
    expect(screen.getByTestId('data-size').textContent).toBe('1,000,000 rows × 2 columns');
  });

  it('shows when a query was read', async () => {
    const outputs = [port(1, { ...message(1, 'table'), time: Date.UTC(2026, 5, 15) / 1000 })];
    await show({ ...TABLE, 'data.node': () => data({ outputs, reads_outside: true }) });
    expect((await screen.findByTestId('data-read-at')).textContent).toMatch(/^Read .*2026/);
  });

  it('has no search box for a viewer', async () => {
    const outputs = [port(1, message(1, 'table'))];
    await show({ ...TABLE, 'data.node': () => data({ outputs, may_search: false }) });
    await screen.findByText('v0');
    expect(screen.queryByTestId('data-search')).toBeNull();
  });

  it('sorts, searches and summarizes a column by its position', async () => {
    await show(TABLE);
    await screen.findByText('v0');
    const second = screen.getAllByTitle('Sort by n')[1] as HTMLElement;
    fireEvent.click(second);
    fireEvent.click(second);
    fireEvent.change(screen.getByTestId('data-search'), { target: { value: 'v0' } });
    await screen.findByText('1 of 1,000,000 rows × 2 columns');
    expect(asked('data.rows').at(-1)).toMatchObject({ sort: 1, descending: true, search: 'v0' });
    fireEvent.click(screen.getByTitle('Statistics for n (stored as float64)'));
    await screen.findByText('9007199254740993');
    expect(asked('data.column').at(-1)).toEqual({ node: 'a', ref: 'table-1', column: 1 });
  });

  it('shows both sides, asks for a new cell, keeps Delete from the node, and collapses', async () => {
    await show(TABLE);
    fireEvent.click(screen.getByTestId('data-both'));
    expect(screen.getByTestId('data-pane-in').textContent).toContain('payload: 11');
    const codes: unknown[] = [];
    screen.getByTestId('flow-editor').addEventListener(NEW_CELL, event => {
      event.preventDefault();
      codes.push((event as CustomEvent).detail);
    });
    fireEvent.click(within(screen.getByTestId('data-pane-out')).getByTestId('data-new-cell'));
    await waitFor(() => {
      expect(codes).toEqual([{ code: 'rows = flow.output("a")' }]);
    });
    fireEvent.keyDown(await screen.findByTestId('data-grid'), { key: 'Delete' });
    expect(doc.getSnapshot().byId.has('a')).toBe(true);
    fireEvent.click(screen.getByTestId('data-toggle'));
    expect(screen.queryByTestId('data-grid')).toBeNull();
  });

  it('follows the run, and shows the input of a node that has failed', async () => {
    let answer = data({ inputs: [port(1, message(1))], outputs: [port(1, message(1))] });
    await show({ 'data.node': () => answer });
    expect(screen.getByTestId('data-pane-out').textContent).toContain('payload: 11');
    const errors = [{ text: 'division by zero', time: 2, message: message(2) }];
    answer = data({ ...(answer as JsonObject), inputs: [port(2, message(2))], errors });
    act(() => {
      live.take({ ...IDLE, running: true });
    });
    const error = await screen.findByTestId('data-error');
    expect(error.textContent).toBe('division by zero');
    expect(screen.getByTestId('data-pane-in').textContent).toContain('payload: 22');
  });

  it('shows what a node has displayed as its output', async () => {
    await show({
      'data.node': () => data({ inputs: [port(1, message(1))], has_display: true }),
      'data.display': () => ({ 'image/png': 'AAAA' })
    });
    await waitFor(() => {
      expect(screen.getByTestId('data-picture').querySelector('img')?.src).toContain('AAAA');
    });
  });

  it('says which messages are missing', () => {
    expect(gapText(port(2, message(1), message(2)))).toBe('');
    expect(gapText(port(9, message(8), message(9)))).toBe('Showing the last 2 of 9 messages.');
    expect(gapText(port(9, message(1), message(9)))).toContain('sample of 2 of 9');
    expect(gapText(port(9, message(1)))).toContain('The last message was not retained');
  });

  it('finds a node in every instance of nested subflows', () => {
    const node = { id: 'n', type: 'change', z: 'inner' };
    const entries: Entry[] = [
      { id: 'inner', type: 'subflow' },
      { id: 'outer', type: 'subflow' },
      { id: 'i', type: 'subflow:inner', z: 'outer' },
      { id: 'p', type: 'subflow:outer', z: 'tab' },
      { id: 'q', type: 'subflow:inner', z: 'tab' },
      node
    ];
    expect(pathsTo(entries, node).map(runningId)).toEqual(['p-i-n', 'q-n']);
  });
});

describe('a long list of messages', () => {
  it('draws only the newest ones until it is scrolled', async () => {
    const messages = Array.from({ length: 100 }, (_, index) => message(index + 1));
    await show({ 'data.node': () => data({ outputs: [port(100, ...messages)] }) });
    const list = screen.getByTestId('data-list');
    expect(within(list).getAllByRole('listitem').length).toBeLessThan(30);
    expect(within(list).getByText('#100')).toBeTruthy();
    fireEvent.scroll(list, { target: { scrollTop: 5000 } });
    expect(within(list).getByText('#1')).toBeTruthy();
  });
});

describe('the rows that the kernel computes on demand', () => {
  const step = (node: string, count: number, source: string | null = null) => ({
    node,
    count,
    source,
    grown_from: null
  });
  const ROWS: Answers = {
    ...TABLE,
    'data.counts': () => ({ 'unmatched-left': 2, 'unmatched-right': 1 }),
    'data.view': args => ({ ref: 'computed', summary: `The ${textOf(args['kind'])}`, notes: [] }),
    'data.trace': () => ({
      id: 'trace',
      time: 5,
      title: 'North, 12',
      steps: [step('b', 7, 'orders.csv'), step('a', 1)],
      notes: ['The trace stops at code.']
    })
  };

  it('are not offered where nothing computes them', async () => {
    await show(TABLE);
    await screen.findByText('v0');
    expect(screen.getAllByRole('tab', { name: /put|Side|Changes|Unmatched/ })).toHaveLength(3);
    expect(screen.queryByTestId('data-trace-row')).toBeNull();
  });

  it('include the unmatched rows of each side, with their counts', async () => {
    await show(ROWS);
    const tab = await screen.findByTestId('data-unmatched');
    expect(tab.textContent).toBe('Unmatched2 + 1');
    fireEvent.click(tab);
    await screen.findByText('The unmatched-left');
    fireEvent.click(screen.getByTestId('data-unmatched-right'));
    await screen.findByText('The unmatched-right');
    await screen.findByText('v0');
    expect(asked('data.rows').at(-1)).toMatchObject({ ref: 'computed' });
  });

  it('mark a changed cell with its previous value', async () => {
    const window = { total: 1, labels: ['0'], cells: [['3', '8']] };
    const changes = { changes: ['changed'], before: [[null, ['NaN']]] };
    await show({ ...ROWS, 'data.rows': () => ({ ...window, ...changes }) });
    fireEvent.click(await screen.findByTestId('data-changes'));
    await screen.findByText('The changes');
    await waitFor(() => {
      const marked = screen.getByTestId('data-grid').querySelectorAll('[data-changed]');
      expect([...marked].map(cell => cell.textContent)).toEqual(['empty → 8']);
    });
  });

  it('trace the row that the keys lead to in a sorted table, until Escape', async () => {
    await show(ROWS);
    fireEvent.click((await screen.findAllByTitle('Sort by n'))[1] as HTMLElement);
    const [first] = await screen.findAllByTestId('data-trace-row');
    first?.focus();
    for (const key of ['End', 'ArrowUp']) {
      fireEvent.keyDown(document.activeElement as Element, { key });
    }
    fireEvent.click(document.activeElement as Element);
    expect((await screen.findByTestId('traced-b')).textContent).toBe('7 rows');
    expect(asked('data.trace')).toEqual([
      { node: 'a', ref: 'table-1', row: MILLION - 2, sort: 1, descending: false, search: '' }
    ]);
    expect(screen.getByTestId('trace-note').textContent).toBe('The trace stops at code.');
    expect(screen.getByTestId('trace-traced-b').textContent).toBe('orders.csv 7 rows');
    fireEvent.keyDown(document.activeElement as Element, { key: 'Escape' });
    expect(screen.queryByTestId('traced-b')).toBeNull();
    expect(screen.getByTestId('data-pane-out')).toBeTruthy();
  });

  it('keep the focus when a key is pressed just as they are drawn', async () => {
    let isPressed = false;
    await show(ROWS, () => {
      const [first] = screen.queryAllByTestId('data-trace-row');
      if (!first || isPressed) return;
      isPressed = true;
      first.focus();
      first.dispatchEvent(new KeyboardEvent('keydown', { key: 'End', bubbles: true }));
    });
    const last = await screen.findByText('v999999');
    expect(document.activeElement?.closest('[role=row]')).toBe(last.closest('[role=row]'));
  });

  it('lead from a join that repeated traced rows to its keys, below its warning', async () => {
    const outputs = [port(1, { ...message(1, 'table'), warnings: ['A key occurs twice.'] })];
    const steps = [step('b', 7, 'orders.csv'), { ...step('a', 9), grown_from: 7, repeated: 2 }];
    await show({
      ...ROWS,
      'data.node': () => data({ outputs }),
      'data.trace': () => ({ id: 'trace', time: 5, title: '', steps, notes: [] })
    });
    fireEvent.click((await screen.findAllByTestId('data-trace-row'))[0] as HTMLElement);
    const traced = await screen.findByRole('group', { name: /among the traced rows/ });
    fireEvent.click(within(traced).getByText('2 rows repeated'));
    await screen.findByText('The repeated');
    expect(asked('data.view').at(-1)).toEqual({ node: 'a', kind: 'repeated', trace: 'trace' });
    await within(screen.getByRole('group', { name: /whole table/ })).findByText('2 unmatched');
    fireEvent.click(screen.getByTestId('data-warnings'));
    expect(screen.getByTestId('data-note').textContent).toBe('A key occurs twice.');
  });

  it('end a trace when the data is newer', async () => {
    let outputs = [port(1, message(1, 'table'))];
    await show({ ...ROWS, 'data.node': () => data({ outputs }) });
    fireEvent.click((await screen.findAllByTestId('data-trace-row'))[0] as HTMLElement);
    await screen.findByTestId('traced-b');
    outputs = [port(6, message(6, 'table'))];
    act(() => {
      live.take({ ...IDLE, running: true });
    });
    await waitFor(() => {
      expect(screen.queryByTestId('traced-b')).toBeNull();
    });
  });
});

describe('a data panel without current data', () => {
  it('keeps the rows that are being recomputed, and marks them as stale', async () => {
    let outputs = [port(1, message(1, 'table'))];
    await show({ ...TABLE, 'data.node': () => data({ outputs }) });
    await screen.findByText('v0');
    outputs = [port(0)];
    vi.spyOn(live, 'verdict').mockReturnValue({ state: 'running' } as ReturnType<Live['verdict']>);
    act(() => {
      live.take({ ...IDLE, running: true });
    });
    expect((await screen.findByTestId('data-stale')).textContent).toContain('being computed');
    expect(screen.getByText('v0').closest('[data-stale=true]')).toBeTruthy();
  });

  it('goes for a node that has none, and returns for one that has', async () => {
    await show({ 'data.node': args => (args['node'] === 'a' ? data({}) : null) });
    fireEvent.contextMenu(screen.getByTestId('node-b'));
    await waitFor(() => {
      expect(screen.queryByTestId('data-panel')).toBeNull();
    });
    fireEvent.contextMenu(screen.getByTestId('node-a'));
    await screen.findByTestId('data-in');
  });
});
