/** Builds charts of a job's results over time. */

import { isNumeric, isObject } from '../../../model/entry.js';
import { stringifyExact } from '../../../model/exactJson.js';
import { parseFigure, type ChartData } from '../../../model/figure.js';
import { durationOf, type JobRun } from './jobs.js';

/** One chart per numeric result, one for the duration, then the latest run's Plotly figures. */
export function chartsOf(runs: readonly JobRun[]): ChartData[] {
  const done = runs.filter(({ state }) => state === 'succeeded').toReversed();
  const names = new Set(done.flatMap(run => Object.keys(run.results)));
  const numbers = [...names].flatMap(name =>
    overTime(name, done, run => {
      const value: unknown = run.results[name];
      return isNumeric(value) ? Number(value) : Number.NaN;
    })
  );
  return [
    ...numbers,
    ...overTime('duration in seconds', done, run => durationOf(run) || Number.NaN),
    ...figures(done.at(-1))
  ];
}

function overTime(
  title: string,
  runs: readonly JobRun[],
  valueOf: (run: JobRun) => number
): ChartData[] {
  const points = runs
    .map(run => ({ at: new Date((run.started ?? 0) * 1000).toISOString(), value: valueOf(run) }))
    .filter(({ value }) => Number.isFinite(value));
  if (points.length === 0) return [];
  const x = points.map(({ at }) => at);
  const y = points.map(({ value }) => value);
  const series = (['line', 'points'] as const).map(mark => ({ name: '', mark, x, y }));
  return [{ title, xTitle: '', yTitle: '', series, unsupported: [] }];
}

/** Results that are Plotly figures. */
function figures(run: JobRun | undefined): ChartData[] {
  return Object.entries(run?.results ?? {}).flatMap(([name, value]) => {
    if (!isObject(value) || !Array.isArray(value['data']) || !isObject(value['layout'])) return [];
    const chart = parseFigure(JSON.parse(stringifyExact(value))); // charts take no bigints
    return [{ ...chart, title: chart.title || name }];
  });
}
