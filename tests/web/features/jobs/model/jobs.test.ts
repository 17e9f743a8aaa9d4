import { describe, expect, it } from 'vitest';
import {
  undeliveredText,
  parseCounts,
  parseRuns,
  type JobRun
} from '../../../../../labextension/src/features/jobs/model/jobs.js';
import {
  daysOf,
  spanOf,
  startOf
} from '../../../../../labextension/src/features/jobs/model/calendar.js';
import { compareRuns } from '../../../../../labextension/src/features/jobs/model/comparison.js';
import { fieldAt, withField } from '../../../../../labextension/src/features/jobs/model/plan.js';
import { chartsOf } from '../../../../../labextension/src/features/jobs/model/results.js';
import { JOB_RUN } from '../../../restSamples.js';

function run(fields: Readonly<Record<string, unknown>>): JobRun {
  const [made] = parseRuns({ runs: [{ ...JOB_RUN, ...fields }] });
  if (!made) throw new Error('no run');
  return made;
}

describe('the fields of a job', () => {
  const plan = { retries: { times: 1, delay_s: 30 }, notify: [{ to: 'log' }, { to: 'x' }] };

  it('are read and written by their paths', () => {
    expect(fieldAt(plan, 'notify.1.to')).toBe('x');
    expect(fieldAt(plan, 'trigger.cron')).toBeUndefined();
    expect(withField(plan, 'retries.times', 3)['retries']).toEqual({ times: 3, delay_s: 30 });
    expect(withField(plan, 'placement.labels', { a: 'b' })).toMatchObject({
      placement: { labels: { a: 'b' } }
    });
  });

  it('go when nothing stands in them', () => {
    expect(withField(plan, 'notify.0', undefined)['notify']).toEqual([{ to: 'x' }]);
    expect(withField(plan, 'retries.delay_s', undefined)['retries']).toEqual({ times: 1 });
  });
});

describe('a run', () => {
  it('names the notifications that were not delivered', () => {
    const undelivered = { 'mailto:a@plant.example': 'The mail server refused it.' };
    const [refused, fine] = parseRuns({ runs: [{ ...JOB_RUN, undelivered }, JOB_RUN] });
    expect(undeliveredText(refused)).toBe(
      'Notification to mailto:a@plant.example: The mail server refused it.'
    );
    expect(undeliveredText(fine)).toBe('');
  });

  it('does not tell the number of who came with a token alone', () => {
    const who = 'a0'.repeat(16);
    const ended = run({ state: 'cancelled', cause: 'asked by ada', error: `cancelled by ${who}` });
    expect([ended.cause, ended.error]).toEqual(['asked by ada', 'cancelled by a user']);
  });
});

describe('two runs', () => {
  it('differ in what they got, what came of them and how long they took', () => {
    const one = run({ started: 10, finished: 20, parameters: { n: 1 }, results: { mean: 4 } });
    const other = run({
      started: 10,
      finished: 15,
      parameters: { n: 1, region: 'west' },
      results: { mean: 5 }
    });
    const rows = compareRuns(one, other);
    expect(rows.filter(({ same }) => !same).map(({ name }) => name)).toEqual([
      'duration',
      'region',
      'mean'
    ]);
    expect(rows.at(-1)).toMatchObject({ one: '4', other: '5', change: '+25%' });
    expect(rows[1]).toMatchObject({ one: '10 s', other: '5.0 s', change: '−50%' });
  });
});

describe('the results over the runs', () => {
  it('are drawn by name, oldest first, with the newest figures', () => {
    const figure = { data: [{ type: 'bar', x: ['a'], y: [1] }], layout: {} };
    const pictures = chartsOf([
      run({ started: 200, finished: 202, results: { mean: 5, plot: figure } }),
      run({ started: 150, state: 'failed', results: { mean: 99 } }),
      run({ started: 100, finished: 101, results: { mean: 4, note: 'fine' } })
    ]);
    expect(pictures.map(({ title }) => title)).toEqual(['mean', 'duration in seconds', 'plot']);
    expect(pictures[0]?.series[0]?.y).toEqual([4, 5]);
  });
});

describe('the calendar of runs', () => {
  const month = new Date(2026, 11, 17);

  it('shows whole weeks from Monday on', () => {
    const [first, end] = spanOf(month);
    expect([first, end]).toEqual([new Date(2026, 10, 30), new Date(2027, 0, 4)]);
    expect(daysOf(month, [])).toHaveLength(35);
  });

  it('gives each day its number of runs', () => {
    const counts = parseCounts({ days: [{}, { failed: 2 }] });
    const [monday, tuesday] = daysOf(month, counts);
    expect(monday?.counts.size).toBe(0);
    expect(tuesday?.counts.get('failed')).toBe(2);
  });
});

it.each([
  ['Asia/Kathmandu', '2026-09-06T00:00+05:45'],
  ['Pacific/Kiritimati', '2026-09-06T00:00+14:00'],
  ['America/Santiago', '2026-09-06T01:00-03:00'] // the clocks skip midnight
])('begins a day of the calendar in %s at %s', (zone, start) => {
  expect(startOf(new Date(2026, 8, 6), zone) * 1000).toBe(Date.parse(start));
});
