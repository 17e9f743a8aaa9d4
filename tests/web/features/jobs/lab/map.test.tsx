import { act, fireEvent, render, screen, within } from '@testing-library/react';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { MapView } from '../../../../../labextension/src/features/jobs/lab/map/MapView.js';
import { JobsStore } from '../../../../../labextension/src/features/jobs/lab/store.js';
import { graphOf } from '../../../../../labextension/src/features/jobs/model/map.js';
import type * as Rest from '../../../../../labextension/src/generated/rest.js';
import { EVERY_MS } from '../../../../../labextension/src/lab/sidebar/poller.js';

const job = (id: string, more: Partial<Rest.MapJob> = {}): Rest.MapJob => ({
  id,
  name: id,
  target: `${id}.ipynb`,
  paused: false,
  overdue: false,
  follows: [],
  sends: [],
  last_run: { id: `${id}-2`, state: 'succeeded', time: 200 },
  ...more
});
const dataset = (label: string, more: Partial<Rest.Dataset> = {}): Rest.Dataset => ({
  name: `/data/${label}`,
  label,
  kind: 'file',
  state: 'source',
  reasons: [],
  last_write: null,
  writers: [],
  readers: [],
  parts: [],
  ...more
});
const WRITE = {
  action: 'write',
  job: 'mart',
  job_name: 'mart',
  run: 'mart-1',
  due_time: '',
  step: 'store',
  time: 100,
  rows: 1234,
  mode: 'replace'
} as const;
const REASON = {
  kind: 'changed',
  text: 'orders changed after it was read.',
  job: 'mart',
  dataset: ''
} as const;
const MAP: Rest.DatasetMap = {
  jobs: [
    job('load', { overdue: true }),
    job('mart', { follows: ['load'] }),
    job('mail', { follows: ['mart'] }),
    job('other')
  ],
  datasets: [
    dataset('orders', { state: 'fresh', writers: ['load'], readers: ['load', 'mart'] }),
    dataset('revenue', { state: 'stale', writers: ['mart'], reasons: [REASON], last_write: WRITE })
  ],
  note: 'Changes from outside are seen only for local files.',
  refresh: ''
};
const step = (name: string, effects: string[]): Rest.Refresh['steps'][number] => ({
  job: name,
  name,
  due_time: '2026-03-01T06:00:00Z',
  reason: 'It is stale.',
  datasets: [],
  after: [],
  effects,
  parameters: { source: 'in/payments.csv' },
  run: '',
  state: 'planned',
  error: ''
});
const PLAN: Rest.Refresh = {
  id: '',
  state: 'planned',
  steps: [step('mart', []), step('mail', ['sends to email'])],
  left_out: [{ job: 'load', name: 'load', reason: 'It is paused.' }]
};
const run = (id: string, output: string): object => ({
  id,
  job: 'mart',
  state: 'succeeded',
  attempt: 1,
  cause: 'schedule',
  scheduled: 90,
  started: 90,
  finished: 100,
  parameters: {},
  output,
  files: [],
  results: {},
  error: '',
  progress: null
});

let answers: Record<string, unknown>;
const request = vi.fn((method: string, path: readonly string[], ..._rest: unknown[]) => {
  const answer = answers[`${method} ${path.join('/')}`];
  return answer instanceof Error ? Promise.reject(answer) : Promise.resolve(answer);
});
const open = vi.fn();
const pass = (ms: number): Promise<void> =>
  act(async () => {
    await vi.advanceTimersByTimeAsync(ms);
  });
const press = async (id: string): Promise<void> => {
  fireEvent.click(screen.getByTestId(id));
  await pass(0);
};
const textOf = (id: string): string => screen.getByTestId(id).textContent;
const posts = (): unknown[] =>
  request.mock.calls.flatMap(([method, , body]) => (method === 'POST' ? [body] : []));

async function show(): Promise<void> {
  const store = new JobsStore({ request, address: () => '' }, open);
  store.show(true);
  render(<MapView store={store} />);
  await pass(0);
}

beforeEach(() => {
  vi.useFakeTimers();
  vi.clearAllMocks();
  answers = {
    'GET me': { permissions: ['jobs:read', 'jobs:run'] },
    'GET jobs': {
      jobs: [{ ...job('mart'), owner: '', trigger: { kind: 'manual' }, last_run: null }]
    },
    'GET jobs/mart/runs': {
      runs: [run('mart-2', 'runs/2/mart.ipynb'), run('mart-1', 'runs/1/mart.ipynb')]
    },
    'GET jobs/mart/runs/mart-1/history': { entries: [] },
    'GET datasets': MAP,
    'GET datasets/refresh-plan': PLAN
  };
});
afterEach(() => {
  vi.useRealTimers();
});

describe('the map of jobs', () => {
  it('links jobs through their data, and directly only if they share none', () => {
    expect(graphOf(MAP).links.map(x => `${x.source} ${x.kind} ${x.target}`)).toEqual([
      'job:load data dataset:/data/orders',
      'dataset:/data/orders data job:mart',
      'job:mart data dataset:/data/revenue',
      'job:mart follows job:mail'
    ]);
  });

  it('shows states, rows and its limits, and follows changes', async () => {
    await show();
    expect(textOf('map-job-load')).toContain('overdue');
    expect(textOf('map-dataset-revenue')).toMatch(/stale · .* · 1,234 rows/);
    expect(textOf('map-summary')).toContain('1 stale');
    expect(textOf('map-note')).toBe(MAP.note);
    answers['GET datasets'] = { ...MAP, datasets: [dataset('revenue', { state: 'fresh' })] };
    await pass(EVERY_MS);
    expect(textOf('map-dataset-revenue')).toContain('fresh');
    expect(screen.getByTestId('map-refresh')).toHaveProperty('disabled', true);
  });

  it('says why a dataset is stale, and leads to the run that wrote it and to the notebook', async () => {
    await show();
    await press('map-dataset-revenue');
    expect(textOf('map-reason')).toBe(REASON.text);
    await press('open-output');
    await press('map-open-target');
    expect(open.mock.calls).toEqual([['runs/1/mart.ipynb', true], ['mart.ipynb']]);
  });

  it('narrows the map to the lineage of what is searched for', async () => {
    await show();
    fireEvent.change(screen.getByTestId('map-search'), { target: { value: 'REVENUE' } });
    await pass(0);
    const nodes = within(screen.getByTestId('map-stage')).getAllByTestId(/^map-(job|dataset)-/);
    expect(nodes.map(node => node.querySelector('.vgd-node-label')?.textContent)).toEqual([
      'load',
      'mart',
      'orders',
      'revenue'
    ]);
  });

  it('runs nothing before the plan is shown and each effect is confirmed', async () => {
    await show();
    await press('map-refresh');
    expect(textOf('refresh-step-mail')).toContain('although it sends to email');
    expect(textOf('refresh-step-mart')).toContain('source = "in/payments.csv"');
    expect(textOf('refresh-left-out')).toContain('It is paused.');
    await press('refresh-start');
    expect(posts()).toEqual([]);
    answers['POST datasets/refreshes'] = { ...PLAN, id: 'f1', state: 'running' };
    answers['GET datasets/refreshes/f1'] = { ...PLAN, id: 'f1', state: 'succeeded' };
    fireEvent.click(screen.getByRole('checkbox'));
    await press('refresh-start');
    expect(posts()).toEqual([{ names: [], confirm: ['mail'] }]);
    expect(textOf('refresh')).toContain('All runs succeeded');
  });

  it('refreshes one dataset, and shows a refusal', async () => {
    answers['GET datasets/refresh-plan'] = { ...PLAN, steps: [step('mart', [])] };
    answers['POST datasets/refreshes'] = new Error('Another refresh is in progress.');
    await show();
    await press('map-dataset-revenue');
    await press('dataset-refresh');
    await press('refresh-start');
    expect(posts()).toEqual([{ names: ['/data/revenue'], confirm: [] }]);
    expect(textOf('change-refused')).toContain('Another refresh');
  });

  it('clears the mark of a doubled dataset', async () => {
    const reasons = [{ ...REASON, kind: 'doubled' } as const];
    answers['GET datasets'] = { ...MAP, datasets: [dataset('log', { state: 'unknown', reasons })] };
    await show();
    await press('map-dataset-log');
    await press('dataset-clear-doubled');
    expect(posts()).toEqual([{ name: '/data/log' }]);
  });

  it('offers no refresh to a user who may not run jobs', async () => {
    answers['GET me'] = { permissions: ['jobs:read'] };
    await show();
    await press('map-dataset-revenue');
    expect(screen.queryAllByText('Bring up to date…')).toEqual([]);
  });
});
