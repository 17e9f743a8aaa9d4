import { act, fireEvent, render, screen } from '@testing-library/react';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ApiError } from '../../../../../labextension/src/lab/api.js';
import { JobsView } from '../../../../../labextension/src/features/jobs/lab/JobsView.js';
import { JobsStore } from '../../../../../labextension/src/features/jobs/lab/store.js';
import { EVERY_MS } from '../../../../../labextension/src/lab/sidebar/poller.js';

const RUN = {
  id: 'r1',
  job: 'j1',
  state: 'failed',
  attempt: 2,
  cause: 'schedule',
  scheduled: 100,
  started: 100,
  finished: 103,
  parameters: { region: 'west' },
  output: 'runs/daily/daily.ipynb',
  files: [],
  results: {},
  error: 'cell 3: no data',
  progress: null
};
const JOB = {
  id: 'j1',
  name: 'daily',
  owner: 'ada',
  created: 1,
  paused: false,
  target: 'daily.ipynb',
  parameters: { region: 'west' },
  trigger: { kind: 'cron', cron: '0 6 * * *', timezone: 'UTC' },
  when: 'at 06:00 every day, UTC',
  next_run: 4e9,
  last_run: RUN
};

type Answers = Record<string, unknown>;

const ANSWERS: Answers = {
  'GET me': { permissions: ['jobs:read', 'jobs:run', 'jobs:change'] },
  'GET jobs': { jobs: [JOB] },
  'GET jobs/j1/runs': { runs: [RUN] },
  'GET jobs/j1/retry-check': { warnings: [] },
  'GET jobs/form': {
    parameters: [{ name: 'rows', default: 20, kind: 'int', help: 'rows a page' }]
  },
  'POST jobs/check': { problems: [], when: 'at 08:00 every day, UTC', next: [4e9], defaults: {} },
  'GET runs': { runs: [RUN] },
  'GET runs/days': { days: [] },
  'GET runs/coming': { coming: [] }
};

let answers: Answers;
const request = vi.fn((method: string, path: readonly string[]) => {
  const answer = answers[`${method} ${path.join('/')}`];
  return answer instanceof Error ? Promise.reject(answer) : Promise.resolve(answer);
});
const open = vi.fn();
const save = vi.fn<(path: string) => Promise<void>>();

const pass = (ms: number): Promise<void> =>
  act(async () => {
    await vi.advanceTimersByTimeAsync(ms);
  });
const press = async (id: string): Promise<void> => {
  fireEvent.click(screen.getByTestId(id));
  await pass(0);
};
const changes = (): unknown[] =>
  request.mock.calls
    .filter(([method, path]) => method !== 'GET' && !path.includes('check'))
    .map(([method, path, body]: unknown[]) => [method, path, body]);

async function show(given: Answers = {}): Promise<JobsStore> {
  answers = { ...ANSWERS, ...given };
  const store = new JobsStore({ request, address: path => path }, open, save);
  render(<JobsView store={store} />);
  await act(async () => {
    store.show(true);
    await vi.advanceTimersByTimeAsync(0);
  });
  return store;
}

beforeEach(() => {
  vi.useFakeTimers();
  request.mockClear();
  save.mockReset();
});
afterEach(() => {
  vi.useRealTimers();
});

describe('the panel of jobs', () => {
  it('tells when a job runs, how it went, and does what is asked', async () => {
    await show();
    const job = screen.getByTestId('job-daily');
    expect(job.textContent).toContain('failed · at 06:00 every day, UTC · ada');
    expect(job.textContent).toContain('cell 3: no data');
    await press('job-daily-open');
    await press('run-now');
    await press('pause');
    await press('run-open');
    expect(screen.queryByTestId('run-resume')).toBeNull(); // a notebook has no steps
    await press('run-again');
    await press('open-output');
    await press('remove');
    await press('remove-yes');
    expect(open).toHaveBeenCalledWith('runs/daily/daily.ipynb', true);
    expect(changes()).toEqual([
      ['POST', ['jobs', 'j1', 'runs'], {}],
      ['POST', ['jobs', 'j1', 'pause'], {}],
      [
        'POST',
        ['jobs', 'j1', 'runs'],
        { parameters: { region: 'west' }, due_time: '', repeat: 'r1' }
      ],
      ['DELETE', ['jobs', 'j1'], undefined]
    ]);
  });

  it('starts no run until the file is saved, and cancels without saving', async () => {
    const store = await show();
    save.mockRejectedValue(new Error('The disk is full.'));
    await press('job-daily-open');
    await press('run-now');
    expect(screen.getByTestId('job-daily').textContent).toContain('The disk is full.');
    await expect(store.change('POST', ['jobs', 'j1', 'backfills'], {})).rejects.toThrow('full');
    expect(changes()).toEqual([]);
    await act(() => store.change('POST', ['jobs', 'j1', 'runs', 'r1', 'cancel'], {}));
    expect(save.mock.calls).toEqual([['daily.ipynb'], ['daily.ipynb']]);
  });

  it('shows a stored parameter of a run as [secret]', async () => {
    const parameters = { db_password: '${secret:param.notebook.db_password-3083}' };
    await show({ 'GET jobs/j1/runs': { runs: [{ ...RUN, parameters }] } });
    await press('job-daily-open');
    await press('run-open');
    expect(screen.queryByText('[secret]')).not.toBeNull();
  });

  it('draws a part of many jobs, and finds the others by their name', async () => {
    const jobs = Array.from({ length: 250 }, (_, n) => ({ ...JOB, id: `j${n}`, name: `job${n}` }));
    await show({ 'GET jobs': { jobs } });
    expect(screen.queryByTestId('job-job19')).not.toBeNull();
    expect(screen.queryByTestId('job-job20')).toBeNull();
    await press('more-jobs');
    expect(screen.getByTestId('more-jobs').textContent).toBe('Show more (210 left)');
    fireEvent.change(screen.getByTestId('find-job'), { target: { value: 'JOB249' } });
    expect(screen.queryByTestId('job-job249')).not.toBeNull();
    expect(screen.queryByTestId('more-jobs')).toBeNull();
  });

  it('draws jobs that have failed first', async () => {
    const good = { ...JOB, last_run: { ...RUN, state: 'succeeded' } };
    const jobs = Array.from({ length: 50 }, (_, n) => ({ ...good, id: `j${n}`, name: `job${n}` }));
    const failed = { ...JOB, id: 'f', name: 'broken', last_run: { ...RUN, state: 'failed' } };
    await show({ 'GET jobs': { jobs: [...jobs, failed] } });
    expect(screen.queryByTestId('job-broken')).not.toBeNull();
  });

  it('tells the number of runs of each day, however many there are', async () => {
    const coming = Array.from({ length: 240 }, (_, index) => ({ job: 'j1', due: 4e9 + index }));
    const days = Array.from({ length: 42 }, () => ({ failed: 1, succeeded: 8000, coming: 1440 }));
    await show({ 'GET runs/coming': { coming }, 'GET runs/days': { days } });
    const today = screen.getByTestId(`day-${new Date().getMonth() + 1}-${new Date().getDate()}`);
    expect(today.title).toContain('1 failed, 8,000 succeeded, 1,440 upcoming');
    expect(screen.getByTestId('more-earlier').textContent).toBe('8,000 more earlier runs');
    expect(screen.getByTestId('more-upcoming').textContent).toBe('1,340 more upcoming runs');
  });

  it('goes on where a flow failed', async () => {
    await show({ 'GET jobs': { jobs: [{ ...JOB, target: 'daily.flow.json' }] } });
    await press('job-daily-open');
    await press('run-open');
    await press('run-resume');
    const body = { parameters: { region: 'west' }, resume: 'r1' };
    expect(changes()).toEqual([['POST', ['jobs', 'j1', 'runs'], body]]);
  });

  it('asks before a retry that may overwrite a newer run', async () => {
    await show({ 'GET jobs/j1/retry-check': { warnings: ['A later run has succeeded.'] } });
    for (const id of ['job-daily-open', 'run-open', 'run-again']) await press(id);
    expect(screen.getByTestId('run').textContent).toContain('A later run has succeeded.');
    await press('retry-no');
    await press('run-again');
    expect(changes()).toEqual([]);
    await press('retry-yes');
    const body = { parameters: { region: 'west' }, due_time: '', repeat: 'r1' };
    expect(changes()).toEqual([['POST', ['jobs', 'j1', 'runs'], body]]);
  });

  it('appends for a day again only after a confirmation', async () => {
    await show({ 'POST jobs/j1/runs': new ApiError('It has already appended.', 409, []) });
    for (const id of ['job-daily-open', 'run-now']) await press(id);
    expect(screen.getByRole('alert').textContent).toBe('It has already appended.');
    await press('retry-yes');
    expect(changes().at(-1)).toEqual(['POST', ['jobs', 'j1', 'runs'], { append_again: true }]);
  });

  it('shows the state of a backfill instead of that of its last day', async () => {
    const headline = { state: 'failed', text: 'Backfill: 1 failed, 6 succeeded' };
    const job = { ...JOB, headline, last_run: { ...RUN, state: 'succeeded' } };
    await show({ 'GET jobs': { jobs: [job] } });
    expect(screen.getByTestId('job-daily').dataset['state']).toBe('failed');
    expect(screen.getByTestId('job-headline').textContent).toBe(headline.text);
  });

  it('says that a successful run was interrupted', async () => {
    const run = { ...RUN, state: 'succeeded', error: '', interruption: 'The server stopped.' };
    await show({
      'GET jobs': { jobs: [{ ...JOB, last_run: run }] },
      'GET jobs/j1/runs': { runs: [run] }
    });
    expect(screen.getByTestId('job-daily').textContent).toContain('The server stopped.');
    await press('job-daily-open');
    expect(screen.getByTestId('run').textContent).toContain('The server stopped.');
  });

  it('shows the due time and the warning of a resumed run', async () => {
    const due = { due_time: '2020-12-02T06:00:00+00:00', scheduled: 1.7e9, resumes: 'r0' };
    const run = { ...RUN, ...due, warning: 'Check all.csv.' };
    await show({ 'GET jobs/j1/runs': { runs: [run] } });
    await press('job-daily-open');
    expect(screen.getByTestId('run').textContent).toMatch(/for Dec 2, 2020 06:00.*Check all\.csv/);
  });

  it('asks for the runs again only while one goes on', async () => {
    await show();
    await press('job-daily-open');
    const asked = (): number =>
      request.mock.calls.filter(([, path]) => path.join('/') === 'jobs/j1/runs').length;
    await pass(EVERY_MS);
    const before = asked();
    await pass(5 * EVERY_MS);
    expect(asked()).toBe(before);
    const going = { ...RUN, id: 'r2', state: 'running', progress: { done: 1, of: 4, text: 'fit' } };
    answers['GET jobs'] = { jobs: [{ ...JOB, last_run: going }] };
    answers['GET jobs/j1/runs'] = { runs: [going, RUN] };
    await pass(3 * EVERY_MS);
    expect(asked()).toBeGreaterThan(before + 1);
    expect(screen.getAllByTestId('progress')[0]?.textContent).toBe('1 of 4 · fit');
  });

  it('offers nothing to who may only look', async () => {
    const store = await show({ 'GET me': { permissions: ['jobs:read'] } });
    act(() => {
      store.schedule('report.ipynb');
    });
    expect(screen.getByTestId('jobs').textContent).toContain(
      'You do not have permission to schedule jobs.'
    );
    expect(screen.queryByTestId('job-form')).toBeNull();
    await press('job-daily-open');
    await press('run-open');
    for (const id of ['new-job', 'run-now', 'pause', 'change', 'remove', 'run-again']) {
      expect(screen.queryByTestId(id)).toBeNull();
    }
  });
});

describe('a job that follows several jobs', () => {
  const wait = (day: string): unknown => ({ job: 'j1', name: 'daily', day, reason: 'failed' });
  const MART = {
    ...JOB,
    id: 'j3',
    name: 'mart',
    trigger: { kind: 'jobs', jobs: ['j1', 'j2'], timezone: 'UTC' },
    when: 'after success of j1 and j2',
    waiting: ['2026-03-05', '2026-03-03', '2026-03-02', '2026-03-01'].map(wait)
  };
  const JOBS = { 'GET jobs': { jobs: [JOB, { ...JOB, id: 'j2', name: 'payments' }, MART] } };

  it('names them, and says what it waits for', async () => {
    await show(JOBS);
    expect(screen.getByTestId('job-mart').textContent).toContain('of daily and payments');
    expect(screen.getByTestId('job-waiting').textContent).toBe(
      'Waiting for daily (failed for 2026-03-01 to 2026-03-03, 2026-03-05)'
    );
  });

  it('is saved without what it waits for, and shows a cycle', async () => {
    const problems = [{ field: 'trigger.jobs', text: 'The jobs would form a cycle.' }];
    await show({ ...JOBS, 'PATCH jobs/j3': new ApiError('They form a cycle.', 400, problems) });
    await press('job-mart-open');
    await press('change');
    fireEvent.change(screen.getByTestId('job-trigger.jobs.0'), { target: { value: '' } });
    expect(screen.getByTestId('job-trigger.jobs.1').textContent).toBe('(choose)daily');
    await press('job-save');
    const [[, , plan]] = changes() as [[string, string[], object]];
    expect(plan).toMatchObject({ trigger: { kind: 'jobs', jobs: ['j2'], timezone: '' } });
    expect(plan).not.toHaveProperty('waiting');
    expect(screen.getByTestId('job-refused').textContent).toBe('They form a cycle.');
  });
});

describe('the form of a job', () => {
  it('keeps what differs from the file, and shows when it runs', async () => {
    const store = await show();
    act(() => {
      store.schedule('report.ipynb');
    });
    await pass(300);
    expect(screen.getByTestId('job-next').textContent).toContain('at 08:00 every day, UTC');
    expect(document.activeElement).toBe(screen.getByTestId('job-target'));
    const rows = screen.getByTestId<HTMLInputElement>('job-parameters.rows');
    expect(rows.value).toBe('20');
    fireEvent.change(rows, { target: { value: '40' } });
    fireEvent.change(screen.getByTestId('job-trigger.kind'), { target: { value: 'interval' } });
    await press('job-save');
    expect(changes()).toEqual([
      [
        'POST',
        ['jobs'],
        {
          target: 'report.ipynb',
          trigger: { kind: 'interval', every_s: 3600, timezone: expect.any(String) as string },
          parameters: { rows: '40' }
        }
      ]
    ]);
    expect(screen.queryByTestId('job-form')).toBeNull();
    expect(document.activeElement).toBe(screen.getByTestId('new-job'));
  });

  it('shows no parameters for a flow that declares none', async () => {
    const parameters = ['payload', 'run_for_s'].map(name => ({
      name,
      default: '',
      kind: '',
      help: ''
    }));
    const store = await show({ 'GET jobs/form': { parameters } });
    act(() => {
      store.schedule('sales.flow.json');
    });
    await pass(300);
    expect(screen.getByTestId('job-form').textContent).not.toMatch(/parameter|payload/i);
    const advanced = screen.getByTestId<HTMLDetailsElement>('section-Advanced');
    advanced.open = true;
    fireEvent(advanced, new Event('toggle'));
    expect(screen.getByTestId('job-parameters.run_for_s')).toBeTruthy();
    expect(screen.queryByTestId('job-trigger.parameter')).toBeNull();
  });

  it('takes values that the notebook does not declare, with the spellings of papermill', async () => {
    const warnings = ['report.ipynb declares no parameter'];
    const check = { problems: [], warnings, when: '', next: [], defaults: {} };
    const store = await show({ 'GET jobs/form': { parameters: [] }, 'POST jobs/check': check });
    act(() => {
      const parameters = { mail: 'yes', code: '7' };
      store.edit({ id: 'j1', plan: { target: 'report.ipynb', parameters } });
    });
    await pass(300);
    expect(screen.getByTestId('job-form').textContent).toContain(warnings[0]);
    fireEvent.change(screen.getByDisplayValue('yes'), { target: { value: 'False' } });
    await press('job-save');
    const [, , body] = changes()[0] as [string, string[], { parameters: unknown }];
    expect(body.parameters).toEqual({ mail: false, code: '7' }); // a text that stood there stays one
  });

  it('closes on Escape only while nothing was entered', async () => {
    const store = await show({});
    for (const name of ['', 'nightly']) {
      act(() => {
        store.schedule('report.ipynb');
      });
      await pass(300);
      if (name) fireEvent.change(screen.getByTestId('job-name'), { target: { value: name } });
      fireEvent.keyDown(screen.getByTestId('job-name'), { key: 'Escape' });
      expect(screen.queryAllByTestId('job-form')).toHaveLength(name ? 1 : 0);
    }
  });

  it('shows what the sandbox will refuse a flow', async () => {
    const warnings = ['The sandbox refused to read load.ipynb'];
    const check = { problems: [], warnings, when: '', next: [], defaults: {} };
    const store = await show({ 'GET jobs/form': { parameters: [] }, 'POST jobs/check': check });
    act(() => {
      store.edit({ id: 'j1', plan: { target: 'steps.flow.json' } });
    });
    await pass(300);
    expect(screen.getByTestId('job-form').textContent).toContain(warnings[0]);
  });

  it('says at the field what the server does not take', async () => {
    const problems = [{ field: 'retries.times', text: 'expected at most 1000' }];
    const store = await show({
      'POST jobs': new ApiError('expected at most 1000', 400, problems),
      'POST jobs/check': { problems, when: '', next: [], defaults: { retries: { times: 0 } } }
    });
    act(() => {
      store.schedule('report.ipynb');
    });
    await pass(300);
    await press('job-save');
    expect(screen.getByTestId('job-refused').textContent).toBe('Fix the highlighted fields.');
    expect(screen.getByTestId('job-form').textContent).toContain('expected at most 1000');
  });
});
