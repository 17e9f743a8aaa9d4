/** The list of a job's runs. Each row has actions, parameters, results, files and a log. */

import { useCallback, useRef, useState, type JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { Icon } from '../../../canvas/icons.js';
import { typedText, type JsonObject } from '../../../model/entry.js';
import {
  dueMoment,
  durationOf,
  isOver,
  undeliveredText,
  zoneOf,
  type Job,
  type JobRun
} from '../model/jobs.js';
import { dayText, momentText, durationText } from '../../../model/time.js';
import { Facts } from '../../../lab/sidebar/Facts.js';
import { RequestError } from '../../../lab/sidebar/RequestError.js';
import { useIsGuest } from '../../../lab/sidebar/store.js';
import { useChange } from '../../../lab/sidebar/useChange.js';
import { RunHistoryButtons } from '../../history/lab/api.js';
import { ProgressBar } from './ProgressBar.js';
import { ReportLink } from './ReportLink.js';
import { useJobs, useJobsStore } from './store.js';
import { useRunRequest } from './useRunRequest.js';
import { useRuns } from './useRuns.js';
import { useAutoScroll } from '../../../lab/sidebar/useAutoScroll.js';
import { usePolling } from '../../../lab/sidebar/usePolling.js';

interface RunProps {
  readonly run: JobRun;
  readonly job: Job;
}

const dueText = (run: JobRun, job: Job): string => dayText(dueMoment(run), zoneOf(job.trigger));

export function RunItem(props: RunProps & { readonly isExpanded?: boolean }): JSX.Element {
  const { run, job, isExpanded = false } = props;
  const { state, attempt, scheduled, started, progress, error } = run;
  const warning = run.warning && `Warning: ${run.warning}`;
  const remarks = [run.interruption, warning].filter(Boolean).join(' ');
  const isForOtherTime = run.backfill || Math.abs(scheduled - dueMoment(run) / 1000) >= 60;
  const [open, setOpen] = useState(isExpanded);
  const took = durationOf(run);
  return (
    <li data-state={state} data-testid="run">
      <button
        type="button"
        className="vgd-run-head"
        aria-expanded={open}
        data-testid="run-open"
        onClick={() => {
          setOpen(!open);
        }}
      >
        <Icon name={open ? 'down' : 'right'} size={11} />
        <i className="vgd-side-dot" />
        <b>{state}</b>
        <span>
          {isForOtherTime
            ? `for ${dueText(run, job)}`
            : momentText((started || scheduled) * 1000, zoneOf(job.trigger))}
          {attempt > 1 ? ` · attempt ${attempt}` : ''}
        </span>
        <span className="vgd-side-figure">{took > 0 ? durationText(took) : ''}</span>
      </button>
      {progress && !isOver(run) ? <ProgressBar progress={progress} of="the run" /> : null}
      {error && (open || remarks) ? (
        <p className="vgd-side-reason" data-testid="run-error">
          {error}
        </p>
      ) : null}
      {remarks ? (
        <p className="vgd-side-reason" data-testid="run-interruption">
          {remarks}
        </p>
      ) : null}
      {undeliveredText(run) ? (
        <p className="vgd-side-reason" data-testid="run-undelivered">
          {undeliveredText(run)}
        </p>
      ) : null}
      {open ? <Details run={run} job={job} /> : null}
    </li>
  );
}

function Details({ run, job }: RunProps): JSX.Element {
  const store = useJobsStore();
  const { output, files, outside_files = [], cause, parameters, results } = run;
  const [log, setLog] = useState(false);
  // guests get the files from the report page
  const paths = useIsGuest() ? [] : [output, ...files, ...outside_files].filter(Boolean);
  return (
    <div className="vgd-run-details">
      <RunHistoryButtons api={store.api} job={job} run={run} />
      <Actions run={run} job={job} />
      <Facts
        facts={[
          ['Trigger', cause],
          ...(run.due_time ? [['Scheduled time', dueText(run, job)] as const] : [])
        ]}
      />
      <Values title="Parameters" values={parameters} />
      <Values title="Results" values={results} />
      {run.state === 'succeeded' ? <ReportLink job={job.id} run={run.id} /> : null}
      {paths.map(path => (
        <button
          key={path}
          type="button"
          className="vgd-run-file"
          title={`Open ${path}`}
          data-testid={path === output ? 'open-output' : 'open-file'}
          onClick={() => {
            store.open(path, path === output);
          }}
        >
          <Icon name={path.endsWith('.ipynb') ? 'notebook' : 'file'} size={13} />
          <span>{outside_files.includes(path) ? path : path.split('/').at(-1)}</span>
        </button>
      ))}
      <button
        type="button"
        className="vgd-run-file"
        aria-expanded={log}
        data-testid="run-log-open"
        onClick={() => {
          setLog(!log);
        }}
      >
        <Icon name={log ? 'down' : 'right'} size={13} />
        <span>Log</span>
      </button>
      {log ? <RunLog run={run} /> : null}
    </div>
  );
}

function Actions({ run, job }: RunProps): JSX.Element | null {
  const { mayRun } = useJobs();
  const store = useJobsStore();
  const { busy, refused, ask } = useChange(store);
  const request = useRunRequest(job.id);
  if (!mayRun) return null;
  const button = (testId: string, text: string, onClick: () => void): JSX.Element => (
    <button type="button" disabled={busy || request.busy} data-testid={testId} onClick={onClick}>
      {text}
    </button>
  );
  const { parameters, due_time = '' } = run;
  return (
    <>
      <div className="vgd-side-actions">
        {isOver(run)
          ? button('run-again', 'Run again', () => {
              request.start({ parameters, due_time, repeat: run.id }, run.id);
            })
          : button('run-cancel', 'Cancel', () => {
              ask('POST', ['jobs', job.id, 'runs', run.id, 'cancel'], {});
            })}
        {run.state === 'failed' && !job.target.endsWith('.ipynb') // a notebook has no steps
          ? button('run-resume', 'Resume from failure', () => {
              request.start({ parameters, resume: run.id }, run.id);
            })
          : null}
      </div>
      {request.feedback}
      <RequestError refused={refused} />
    </>
  );
}

function Values(props: {
  readonly title: string;
  readonly values: JsonObject;
}): JSX.Element | null {
  const facts = Object.entries(props.values).map(
    ([name, value]) =>
      [name, typedText(value).replace(/\$\{secret:[\w.-]+\}/g, '[secret]')] as const
  );
  if (facts.length === 0) return null;
  return (
    <>
      <h3>{props.title}</h3>
      <Facts facts={facts} />
    </>
  );
}

/** Page size of the run list. */
const PAGE = 15;

export function Runs({ job }: { readonly job: Job }): JSX.Element {
  const { runs, failure } = useRuns(job);
  const [limit, setLimit] = useState(PAGE);
  if (failure) return <p className="vgd-side-reason">{failure}</p>;
  if (runs?.length === 0) return <p className="vgd-side-empty">No runs yet.</p>;
  return (
    <>
      <ol className="vgd-runs" aria-label={`Runs of ${job.name}, newest first`} data-testid="runs">
        {runs?.slice(0, limit).map(run => (
          <RunItem key={run.id} run={run} job={job} />
        ))}
      </ol>
      {runs && runs.length > limit ? (
        <button
          type="button"
          className="vgd-side-more"
          onClick={() => {
            setLimit(limit + PAGE);
          }}
        >
          Older runs ({runs.length - limit})
        </button>
      ) : null}
    </>
  );
}

/** Only this many trailing characters of a log are shown; the run's folder has the full log. */
const MAX_LOG_CHARACTERS = 100_000;

function RunLog({ run }: { readonly run: JobRun }): JSX.Element {
  const { id, job } = run;
  const store = useJobsStore();
  const [text, setText] = useState<string | null>(null);
  const next = useRef(0);
  const poll = useCallback(async () => {
    const query = { after: String(next.current) };
    const path = ['jobs', job, 'runs', id, 'log'];
    const response = (await store.api.request(
      'GET',
      path,
      undefined,
      query
    )) as Rest.Responses['getRunLog'];
    return () => {
      next.current = response.next;
      setText(old => ((old ?? '') + response.text).slice(-MAX_LOG_CHARACTERS));
    };
  }, [store, job, id]);
  const failure = usePolling(store, poll, !isOver(run));
  const following = useAutoScroll<HTMLPreElement>(text);
  if (failure) return <p className="vgd-side-reason">{failure}</p>;
  if (text === '') return <p className="vgd-side-empty">No output.</p>;
  return (
    <pre
      {...following}
      className="vgd-side-log"
      aria-label="Run log"
      role="log"
      tabIndex={0}
      data-testid="run-log"
    >
      {text}
    </pre>
  );
}
