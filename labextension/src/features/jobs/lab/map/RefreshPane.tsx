/** Brings stale datasets up to date: shows the plan, asks for confirmation, and follows the runs. */

import { useCallback, useState, type JSX } from 'react';
import type * as Rest from '../../../../generated/rest.js';
import { RequestError } from '../../../../lab/sidebar/RequestError.js';
import { usePolling } from '../../../../lab/sidebar/usePolling.js';
import { reasonOf } from '../../../../model/reason.js';
import { dayText } from '../../../../model/time.js';
import { zoneOf } from '../../model/jobs.js';
import { counted } from '../../model/map.js';
import { useJobs, useJobsStore } from '../store.js';

type Step = Rest.Refresh['steps'][number];

const TITLES = {
  planned: 'Plan',
  running: 'Bringing results up to date…',
  succeeded: 'All runs succeeded',
  failed: 'Not all runs succeeded'
};

export function RefreshPane(props: {
  /** The dataset to refresh; all stale ones if there is none. */
  readonly names: readonly string[];
  /** The ID of a refresh that is in progress, or empty. */
  readonly running: string;
}): JSX.Element {
  const { names } = props;
  const [name] = names;
  const store = useJobsStore();
  const [id, setId] = useState(props.running);
  const [refresh, setRefresh] = useState<Rest.Refresh | null>(null);
  const [confirmed, setConfirmed] = useState<readonly string[]>([]);
  const [isStarting, setStarting] = useState(false);
  const [refused, setRefused] = useState('');
  const poll = useCallback(async () => {
    const path = id ? ['datasets', 'refreshes', id] : ['datasets', 'refresh-plan'];
    const query = { no_track_activity: '1', ...(name && !id ? { name } : {}) };
    const answer = (await store.api.request('GET', path, undefined, query)) as Rest.Refresh;
    return () => {
      setRefresh(answer);
    };
  }, [store, id, name]);
  const isOver = refresh?.state === 'succeeded' || refresh?.state === 'failed';
  const failure = usePolling(store, poll, !isOver);
  if (!refresh) return failure ? <RequestError refused={failure} /> : <Loading />;

  const { state, steps, left_out } = refresh;
  const start = async (): Promise<void> => {
    setStarting(true);
    setRefused('');
    try {
      const body = { names, confirm: confirmed };
      const started = (await store.change('POST', ['datasets', 'refreshes'], body)) as Rest.Refresh;
      setId(started.id);
      setRefresh(started);
    } catch (error) {
      setRefused(reasonOf(error));
    }
    setStarting(false);
  };
  const isConfirmed = steps.every(({ job, effects }) => !effects.length || confirmed.includes(job));
  return (
    <div data-testid="refresh" data-refresh={state}>
      <div className="vgd-jobmap-heading">
        <h3 aria-live="polite">{TITLES[state]}</h3>
        {state === 'planned' ? (
          <p>{steps.length ? 'The jobs run in this order.' : 'No job can be run for this.'}</p>
        ) : null}
      </div>
      <ol className="vgd-jobmap-steps">
        {steps.map(step => (
          <StepRow
            key={`${step.job} ${step.due_time}`}
            step={step}
            isConfirmed={state === 'planned' ? confirmed.includes(step.job) : null}
            confirm={isOn => {
              setConfirmed(isOn ? [...confirmed, step.job] : confirmed.filter(x => x !== step.job));
            }}
          />
        ))}
      </ol>
      {left_out.map(each => (
        <p key={each.job} className="vgd-jobmap-reason" data-testid="refresh-left-out">
          <b>{each.name}</b> does not run. {each.reason}
        </p>
      ))}
      {state === 'planned' && steps.length > 0 ? (
        <div className="vgd-side-actions">
          <button
            type="button"
            disabled={!isConfirmed || isStarting}
            title={isConfirmed ? '' : 'Confirm each job that appends or sends.'}
            data-testid="refresh-start"
            onClick={() => void start()}
          >
            Run {counted(new Set(steps.map(({ job }) => job)).size, 'job')}
          </button>
        </div>
      ) : null}
      <RequestError refused={refused || failure} />
    </div>
  );
}

function Loading(): JSX.Element {
  return <p className="vgd-side-empty">Loading…</p>;
}

function StepRow(props: {
  readonly step: Step;
  /** Null once the refresh has started. */
  readonly isConfirmed: boolean | null;
  readonly confirm: (isOn: boolean) => void;
}): JSX.Element {
  const { step, isConfirmed, confirm } = props;
  const { name, due_time, reason, effects, state, error } = step;
  const parameters = Object.entries(step.parameters).map(([k, v]) => `${k} = ${JSON.stringify(v)}`);
  const zone = zoneOf(useJobs().jobs.find(({ id }) => id === step.job)?.trigger);
  return (
    <li data-state={state} data-testid={`refresh-step-${name}`}>
      <p>
        <i className="vgd-side-dot" /> <b>{name}</b>
        {due_time ? ` for ${dayText(Date.parse(due_time), zone)}` : ''}
        {isConfirmed === null ? ` · ${state}` : ''}
      </p>
      <p>{error || reason}</p>
      {parameters.length > 0 ? (
        <p data-testid="refresh-parameters">{parameters.join(', ')}</p>
      ) : null}
      {effects.length > 0 && isConfirmed !== null ? (
        <label>
          <input
            type="checkbox"
            checked={isConfirmed}
            onChange={event => {
              confirm(event.target.checked);
            }}
          />
          Run it again, although it {effects.join(' and ')}
        </label>
      ) : null}
    </li>
  );
}
