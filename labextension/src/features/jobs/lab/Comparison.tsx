/** Compares two runs of a job side by side: parameters, results and nodes. */

import { useState, type JSX } from 'react';
import { dueMoment, zoneOf, type Job, type JobRun } from '../model/jobs.js';
import { momentOfDay } from '../../../model/time.js';
import { compareRuns } from '../model/comparison.js';
import { NodeComparison } from '../../history/lab/api.js';
import { useJobsStore } from './store.js';
import { useRuns } from './useRuns.js';

export function Comparison({ job }: { readonly job: Job }): JSX.Element {
  const { api } = useJobsStore();
  const { runs, failure } = useRuns(job);
  const [chosen, setChosen] = useState<readonly [string, string]>(['', '']);
  if (failure) return <p className="vgd-side-reason">{failure}</p>;
  if (!runs) return <p className="vgd-side-empty">Loading…</p>;
  const find = (id: string, otherwise: number): JobRun | undefined =>
    runs.find(run => run.id === id) ?? runs[otherwise];
  const [one, other] = [find(chosen[0], 1), find(chosen[1], 0)];
  if (!one || !other) {
    return <p className="vgd-side-empty">At least two runs are required for a comparison.</p>;
  }
  const place = { space: api.space ?? '', name: job.name, job: job.id, run: other.id };
  return (
    <>
      <table className="vgd-compared-runs" data-testid="comparison">
        <thead>
          <tr>
            <td />
            <th scope="col">
              <Choice
                label="First run"
                runs={runs}
                zone={zoneOf(job.trigger)}
                run={one}
                onRun={id => {
                  setChosen([id, other.id]);
                }}
              />
            </th>
            <th scope="col">
              <Choice
                label="Second run"
                runs={runs}
                zone={zoneOf(job.trigger)}
                run={other}
                onRun={id => {
                  setChosen([one.id, id]);
                }}
              />
            </th>
          </tr>
        </thead>
        <tbody>
          {compareRuns(one, other).map(row => (
            <tr key={`${row.kind} ${row.name}`} data-kind={row.kind} data-same={row.same}>
              <th scope="row" title={row.kind === 'run' ? undefined : row.kind}>
                {row.name}
              </th>
              <td>{row.one || '–'}</td>
              <td>
                {row.other || '–'} {row.change ? <small>{row.change}</small> : null}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      <NodeComparison api={api} place={{ ...place, entry: 'latest' }} before={one.id} isOptional />
    </>
  );
}

function Choice(props: {
  readonly label: string;
  readonly runs: readonly JobRun[];
  readonly run: JobRun;
  readonly zone: string | undefined;
  readonly onRun: (id: string) => void;
}): JSX.Element {
  return (
    <select
      aria-label={props.label}
      data-testid={props.label === 'First run' ? 'compare-one' : 'compare-other'}
      value={props.run.id}
      onChange={event => {
        props.onRun(event.target.value);
      }}
    >
      {props.runs.map((run, index) => (
        <option key={run.id} value={run.id}>
          {props.runs.length - index}: {momentOfDay(dueMoment(run), props.zone)}, {run.state}
        </option>
      ))}
    </select>
  );
}
