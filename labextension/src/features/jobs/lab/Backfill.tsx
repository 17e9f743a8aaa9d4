/** The Backfill page of a job: a date range, a preview of its runs, and the progress. */

import { useCallback, useEffect, useState, type JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { textOf } from '../../../model/entry.js';
import { missedLines } from '../model/following.js';
import { zoneOf, type Job } from '../model/jobs.js';
import { dayText } from '../../../model/time.js';
import { reasonOf } from '../../../model/reason.js';
import { fieldAt } from '../model/plan.js';
import { RequestError } from '../../../lab/sidebar/RequestError.js';
import { useChange } from '../../../lab/sidebar/useChange.js';
import { usePolling } from '../../../lab/sidebar/usePolling.js';
import { ProgressBar } from './ProgressBar.js';
import { useJobs, useJobsStore } from './store.js';

const SKIPPED: Readonly<Record<string, string>> = {
  succeeded: 'already succeeded',
  pending: 'already queued',
  appended: 'already appended'
};

const dueText = (due: string, job: Job): string => dayText(Date.parse(due), zoneOf(job.trigger));

interface Range {
  readonly start: string;
  readonly end: string;
  readonly rerun: boolean;
  readonly append_again?: boolean;
}

export function Backfill({ job }: { readonly job: Job }): JSX.Element {
  const store = useJobsStore();
  const { mayRun } = useJobs();
  const { id, last_run } = job;
  const [backfills, setBackfills] = useState<readonly Rest.Backfill[] | null>(null);
  const poll = useCallback(async () => {
    const statuses = (
      (await store.api.request('GET', ['jobs', id, 'backfills'])) as Rest.Responses['listBackfills']
    ).backfills;
    return () => {
      setBackfills(statuses);
    };
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- a new backfill changes the last run
  }, [store, id, last_run?.id, last_run?.state]);
  const isRunning = backfills?.some(each => each.state === 'running') ?? true;
  const failure = usePolling(store, poll, isRunning);
  return (
    <div className="vgd-backfill" data-testid="backfill">
      {mayRun ? <RangeForm job={job} backfills={backfills} /> : null}
      <RequestError refused={failure} />
      {backfills?.map(each => (
        <Progress key={each.id} job={job} backfill={each} />
      ))}
    </div>
  );
}

function RangeForm(props: {
  readonly job: Job;
  readonly backfills: readonly Rest.Backfill[] | null;
}): JSX.Element {
  const { job, backfills } = props;
  const store = useJobsStore();
  const { busy, refused, ask } = useChange(store);
  const [range, setRange] = useState<Range>({ start: '', end: '', rerun: false });
  const progress = [
    job.last_run?.id,
    job.last_run?.state,
    backfills?.map(each => each.done)
  ].join();
  const { plan, problem } = usePreview(job, range, busy, progress);
  const hasAppended =
    range.append_again !== undefined || plan?.times.some(each => each.action === 'appended');
  const count = plan?.times.filter(each => each.action === 'run').length ?? 0;
  const zone = textOf(fieldAt(job.plan, 'trigger.timezone')) || 'the job’s time zone';
  const field = (name: 'start' | 'end', title: string): JSX.Element => (
    <label>
      <span>{title}</span>
      <input
        type="text"
        value={range[name]}
        placeholder={name === 'start' ? 'YYYY-MM-DD [HH:MM]' : 'now'}
        data-testid={`backfill-${name}`}
        onChange={event => {
          setRange({ ...range, [name]: event.target.value });
        }}
      />
    </label>
  );
  return (
    <form
      aria-label={`Backfill ${job.name}`}
      onSubmit={event => {
        event.preventDefault();
        ask('POST', ['jobs', job.id, 'backfills'], range);
      }}
    >
      <p>
        Creates one run for each scheduled time, up to 1,000. The range is inclusive and uses {zone}
        .
      </p>
      {field('start', 'From')}
      {field('end', 'To')}
      <label>
        <input
          type="checkbox"
          checked={range.rerun}
          data-testid="backfill-rerun"
          onChange={event => {
            setRange({ ...range, rerun: event.target.checked });
          }}
        />
        Rerun successful runs
      </label>
      {hasAppended ? (
        <label>
          <input
            type="checkbox"
            checked={range.append_again ?? false}
            data-testid="backfill-append-again"
            onChange={event => {
              setRange({ ...range, append_again: event.target.checked });
            }}
          />
          Append again, even if that doubles rows
        </label>
      ) : null}
      {plan ? (
        <ol aria-label="Scheduled times" tabIndex={0} data-testid="backfill-times">
          {plan.times.map(({ due_time, action }) => (
            <li key={due_time} data-action={action}>
              {dueText(due_time, job)} <i>{SKIPPED[action]}</i>
            </li>
          ))}
        </ol>
      ) : null}
      {plan?.warnings.map(warning => (
        <p key={warning}>{warning}</p>
      ))}
      <Missed missed={plan?.missed} />
      <RequestError refused={problem ?? refused} />
      <div className="vgd-side-actions">
        <button type="submit" disabled={busy || count === 0} data-testid="backfill-run">
          {plan ? `Start ${count} ${count === 1 ? 'run' : 'runs'}` : 'Start'}
        </button>
      </div>
    </form>
  );
}

/** The following jobs that do not run for a day, and why. */
function Missed(props: { readonly missed: readonly Rest.JobDay[] | undefined }): JSX.Element {
  return (
    <>
      {missedLines(props.missed).map(line => (
        <p key={line} data-testid="backfill-missed">
          {line}
        </p>
      ))}
    </>
  );
}

/** Debounce delay for the preview request. */
const PAUSE_MS = 400;

/** Returns the server's backfill plan or error for a range; neither while loading. A new `progress` renews it. */
function usePreview(
  { id }: Job,
  range: Range,
  isStarting: boolean,
  progress: string
): { readonly plan?: Rest.BackfillPlan; readonly problem?: string } {
  const { api } = useJobsStore();
  const [answer, setAnswer] = useState<{
    range: Range;
    plan?: Rest.BackfillPlan;
    problem?: string;
  }>();
  useEffect(() => {
    if (isStarting || !range.start.trim()) return undefined;
    const controller = new AbortController();
    const timer = setTimeout(() => {
      void api
        .request('POST', ['jobs', id, 'backfills'], { ...range, dry_run: true })
        .then(
          data => ({ range, plan: data as Rest.BackfillPlan }),
          (error: unknown) => ({ range, problem: reasonOf(error) })
        )
        .then(result => {
          if (!controller.signal.aborted) setAnswer(result);
        });
    }, PAUSE_MS);
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- a run that ends changes the plan
  }, [api, id, range, isStarting, progress]);
  return answer?.range === range ? answer : {};
}

function Progress(props: { readonly job: Job; readonly backfill: Rest.Backfill }): JSX.Element {
  const { id, state, first, last, done, total, counts } = props.backfill;
  const { mayRun } = useJobs();
  const { busy, refused, ask } = useChange(useJobsStore());
  return (
    <section data-state={state} data-testid="backfill-status">
      <h3>
        {dueText(first, props.job)} to {dueText(last, props.job)}
      </h3>
      {state === 'running' ? (
        <ProgressBar progress={{ done, of: total, text: '' }} of="the backfill" />
      ) : null}
      <p>
        {Object.entries(counts)
          .map(([each, count]) => `${count} ${each}`)
          .join(', ')}
      </p>
      <Missed missed={props.backfill.missed} />
      {state === 'running' && mayRun ? (
        <div className="vgd-side-actions">
          <button
            type="button"
            disabled={busy}
            data-testid="backfill-cancel"
            onClick={() => {
              ask('POST', ['jobs', props.job.id, 'backfills', id, 'cancel'], {});
            }}
          >
            Cancel
          </button>
        </div>
      ) : null}
      <RequestError refused={refused} />
    </section>
  );
}
