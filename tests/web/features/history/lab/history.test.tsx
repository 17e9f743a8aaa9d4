import { fireEvent, render, screen } from '@testing-library/react';
import { describe, expect, it, vi } from 'vitest';
import {
  FailureButton,
  NodeComparison
} from '../../../../../labextension/src/features/history/lab/api.js';
import { OPEN_HISTORY } from '../../../../../labextension/src/features/history/lab/events.js';
import {
  badRowsText,
  liveNodes,
  type History
} from '../../../../../labextension/src/features/history/model/history.js';

const NODE = {
  name: 'n',
  type: 'python',
  state: 'succeeded',
  status: null,
  received: 1,
  sent: [1],
  error_count: 0,
  started: 1,
  duration_s: 0.25,
  warnings: [],
  errors: [],
  result: {}
};

const answering = (answer: unknown) => ({
  request: vi.fn(() => Promise.resolve(answer)),
  address: (path: string) => path,
  space: '@plant'
});

describe('a stored run', () => {
  it('shows each outcome, and a failure in a subflow on its instance', () => {
    const nodes = {
      read: { ...NODE, result: { rows: 1200 } },
      warned: { ...NODE, warnings: ['odd'] },
      late: { ...NODE, state: 'not run' },
      sub: { ...NODE, type: 'subflow:s' },
      'sub-inner': { ...NODE, state: 'failed' }
    };
    const flow = ['read', 'warned', 'late', 'sub', 'inner'].map(id => ({ id, type: 'x' }));
    expect(liveNodes({ nodes } as unknown as History, flow)).toMatchObject({
      read: { status: { fill: 'green', text: '1,200 rows · 250 ms' } },
      warned: { status: { fill: 'yellow' } },
      late: { status: { fill: 'grey', text: 'not run' } },
      sub: { status: { fill: 'red' } },
      inner: { status: { fill: 'red' } }
    });
  });

  it('names the row that caused the error', () => {
    const rows = { count: 1, column: 'price', columns: [], numbers: [50_000], cells: [] };
    expect(badRowsText(rows, 'total')).toBe('"total" failed on row 50,000 in column "price".');
  });

  it('opens from a failed job with one click, in its space', async () => {
    const heard = vi.fn((event: Event) => (event as CustomEvent<unknown>).detail);
    window.addEventListener(OPEN_HISTORY, heard, { once: true });
    const job = { id: 'j', name: 'daily', target: 'a.flow.json' };
    const run = { id: 'r', state: 'failed', attempt: 1 };
    render(
      <FailureButton api={answering({ entries: [{ failed_node: 'n' }] })} {...{ job, run }} />
    );
    fireEvent.click(await screen.findByText('Show failed node'));
    const place = { space: '@plant', name: 'daily', job: 'j', run: 'r', entry: 'latest' };
    expect(heard).toHaveReturnedWith(place);
  });

  it('does not call values equal that were too large to compare', async () => {
    const side = { state: 'succeeded', messages: 1, rows: 5, columns: { a: 'str' }, value: null };
    const row = { node: 'n', name: 'read', before: side, after: side, changes: [], is_same: null };
    const place = { space: '', name: 'd', entry: 'm' };
    render(<NodeComparison api={answering({ nodes: [row] })} place={place} before="l" />);
    expect((await screen.findByText('read')).parentElement?.textContent).toBe(
      'read5 rows, 1 column5 rows, 1 columnValues not compared'
    );
  });
});
