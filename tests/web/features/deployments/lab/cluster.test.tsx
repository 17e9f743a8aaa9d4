import { act, fireEvent, render, screen, within } from '@testing-library/react';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ClusterView } from '../../../../../labextension/src/features/deployments/lab/ClusterView.js';
import { AFTER_FAILURE_MS, EVERY_MS } from '../../../../../labextension/src/lab/sidebar/poller.js';
import { ClusterStore } from '../../../../../labextension/src/features/deployments/lab/store.js';
import { FIGURES } from '../../../restSamples.js';

const COPY = {
  replica: 0,
  state: 'running',
  reason: '',
  worker: 'edge-1',
  rate: 12,
  queued: 0,
  when_alone: 'here'
};
const PLANT = {
  name: 'plant',
  revision: 2,
  desired: 'running',
  state: 'waiting',
  reason: 'no worker has site=mine',
  worker: 'edge-1',
  owner: 'ada',
  problems: [],
  partitions: [
    { ...COPY, name: 'main' },
    { ...COPY, name: 'vision', state: 'waiting', worker: null, reason: 'no worker has site=mine' }
  ]
};
const WORKER = {
  name: 'edge-1',
  address: '10.0.0.2:4000',
  labels: { site: 'plant-1' },
  resources: { GPU: 1 },
  version: '0.1.0',
  embedded: false,
  load: 0.25,
  memory_bytes: 84e6,
  latency_s: 0.0015,
  draining: false,
  deployments: ['plant']
};

type Answers = Record<string, unknown>;

const NOBODY: Answers = {
  'GET me': { permissions: ['deployments:read', 'deployments:run', 'deployments:change'] },
  'GET workers': {
    scheduler: 'tcp://s:1',
    dashboard: '',
    problem: '',
    outdated: [],
    refused: [],
    workers: []
  },
  'GET deployments': { deployments: [] }
};
const BUSY: Answers = {
  ...NOBODY,
  'GET workers': {
    scheduler: 'tcp://s:1',
    dashboard: 'http://s:8787/status',
    problem: '',
    outdated: [{ name: 'late', reason: 'Worker late is outdated' }],
    refused: [{ name: 'old', reason: 'old has version 0.0.1; expected 0.1' }],
    workers: [WORKER]
  },
  'GET deployments': { deployments: [PLANT] },
  'GET deployments/plant/logs': {
    logs: [{ seq: 4, level: 'warn', text: 'moved', time: 1, node: '' }],
    next: 4
  },
  'GET deployments/plant/history': {
    revisions: [1, 2].map(number => ({
      revision: number,
      owner: 'ada',
      created: number,
      availability: null
    })),
    figures: FIGURES
  }
};

let answers: Answers;
const request = vi.fn((method: string, path: readonly string[]) => {
  const answer = answers[`${method} ${path.join('/')}`];
  return answer instanceof Error ? Promise.reject(answer) : Promise.resolve(answer);
});

async function show(given: Answers): Promise<ClusterStore> {
  answers = given;
  const store = new ClusterStore({ request, address: path => path });
  render(<ClusterView store={store} />);
  await act(async () => {
    store.show(true);
    await vi.advanceTimersByTimeAsync(0);
  });
  return store;
}

const pass = (ms: number): Promise<void> =>
  act(async () => {
    await vi.advanceTimersByTimeAsync(ms);
  });
const press = async (id: string): Promise<void> => {
  fireEvent.click(screen.getByTestId(id));
  await pass(0);
};

beforeEach(() => {
  vi.useFakeTimers();
  request.mockClear();
});
afterEach(() => {
  vi.useRealTimers();
});

describe('the panel of the cluster', () => {
  it('says what to do while there is nothing', async () => {
    await show(NOBODY);
    expect(screen.getByTestId('no-deployments').textContent).toContain('click Deploy');
    expect(screen.getByTestId('no-workers').textContent).toContain(
      'vgd worker --scheduler tcp://s:1'
    );
    expect(screen.getByTestId('no-dashboard').textContent).toContain('visualgriddev[dashboard]');
  });

  it('shows deployments and workers with their states and reasons', async () => {
    await show(BUSY);
    const plant = screen.getByTestId('deployment-plant').textContent;
    expect(plant).toContain('waiting · on edge-1 · revision 2 · ada');
    expect(plant).toContain('no worker has site=mine');
    expect(screen.getByTestId('worker-edge-1').textContent).toContain('25% · 84 MB');
    expect(screen.getByTestId('cluster').textContent).toContain('old has version 0.0.1');
    expect(screen.getByTestId('cluster').textContent).toContain('Worker late is outdated');
    expect(screen.getByTestId('dask-dashboard').getAttribute('href')).toBe('http://s:8787/status');
    await press('worker-edge-1-open');
    expect(screen.getByTestId('worker-edge-1').textContent).toContain('Latency1.5 ms');
  });

  it('stops, scales, rolls back, removes and drains', async () => {
    await show(BUSY);
    await press('deployment-plant-open');
    await press('stop');
    await press('more-vision');
    await press('page-revisions');
    expect(screen.queryByTestId('rollback-2')).toBeNull();
    await press('rollback-1');
    await press('remove');
    await press('remove-yes');
    await press('worker-edge-1-open');
    await press('drain');
    const changes = request.mock.calls.filter(([method]) => method !== 'GET');
    expect(changes.map(([method, path, body]: unknown[]) => [method, path, body])).toEqual([
      ['POST', ['deployments', 'plant', 'stop'], undefined],
      ['POST', ['deployments', 'plant', 'scale'], { partition: 'vision', replicas: 2 }],
      ['POST', ['deployments', 'plant', 'rollback'], { revision: 1, confirm: [] }],
      ['DELETE', ['deployments', 'plant'], undefined],
      ['POST', ['workers', 'edge-1', 'drain'], { on: true }]
    ]);
  });

  it('says why a change was refused', async () => {
    await show({ ...BUSY, 'POST deployments/plant/stop': new Error('ask its owner') });
    await press('deployment-plant-open');
    await press('stop');
    expect(screen.getByTestId('change-refused').textContent).toBe('ask its owner');
  });

  it('offers nothing to who may only look', async () => {
    await show({ ...BUSY, 'GET me': { permissions: ['deployments:read'] } });
    await press('deployment-plant-open');
    await press('page-revisions');
    await press('worker-edge-1-open');
    for (const id of ['stop', 'remove', 'rollback-1', 'drain']) {
      expect(screen.queryByTestId(id)).toBeNull();
    }
    await press('page-parts');
    expect(screen.queryByTestId('more-vision')).toBeNull();
    expect(within(screen.getByTestId('partition-vision')).getByText('1 replica')).toBeTruthy();
    expect(screen.getByTestId('partition-vision').textContent).toContain(
      'Offline behavior: Run offline'
    );
  });

  it('goes on with the log where it was', async () => {
    await show(BUSY);
    await press('deployment-plant-open');
    await press('page-log');
    expect(screen.getByTestId('log').textContent).toContain('warn: moved');
    answers = { ...answers, 'GET deployments/plant/logs': { logs: [], next: 4 } };
    await pass(EVERY_MS);
    const asked = request.mock.calls.filter(([, path]) => path.includes('logs'));
    expect(asked.map((call: unknown[]) => call[3])).toEqual([
      { after: '0', wait_s: '0' },
      { after: '4', wait_s: '0' }
    ]);
    expect(screen.getByTestId('log').children).toHaveLength(1);
  });

  it('keeps what it showed when the server is gone, and finds it again', async () => {
    await show(BUSY);
    answers = { ...BUSY, 'GET workers': new Error('The server is not responding.') };
    await pass(EVERY_MS);
    expect(screen.getByTestId('side-lost').textContent).toContain('is not responding');
    expect(screen.getByTestId('deployment-plant')).toBeTruthy();
    answers = BUSY;
    await pass(AFTER_FAILURE_MS);
    expect(screen.queryByTestId('side-lost')).toBeNull();
  });

  it('asks nothing while nobody sees it', async () => {
    const store = await show(BUSY);
    await pass(EVERY_MS);
    expect(request).toHaveBeenCalledTimes(6);
    act(() => {
      store.show(false);
    });
    await pass(10 * EVERY_MS);
    expect(request).toHaveBeenCalledTimes(6);
  });
});

describe('waiting questions', () => {
  it('counts those of all partitions, until they are answered', async () => {
    const partitions = PLANT.partitions.map((each, index) => ({ ...each, questions: index + 1 }));
    await show({ ...BUSY, 'GET deployments': { deployments: [{ ...PLANT, partitions }] } });
    expect(screen.getByTestId('waiting-questions').textContent).toBe('3 questions are waiting.');
    answers = BUSY;
    await pass(EVERY_MS);
    expect(screen.queryByTestId('waiting-questions')).toBeNull();
  });
});
