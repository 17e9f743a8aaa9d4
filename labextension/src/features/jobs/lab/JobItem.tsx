/** A job in the sidebar, with its last and next run, actions and pages. */

import type { JSX } from 'react';
import { hasSchedule } from '../model/backfills.js';
import { waitingLines, withJobNames } from '../model/following.js';
import { undeliveredText, zoneOf, type Job } from '../model/jobs.js';
import { comingText, dayText } from '../../../model/time.js';
import { Item } from '../../../lab/sidebar/Item.js';
import { Pages } from '../../../lab/sidebar/Pages.js';
import { RemoveButton } from '../../../lab/sidebar/RemoveButton.js';
import { RequestError } from '../../../lab/sidebar/RequestError.js';
import { useChange, type Change } from '../../../lab/sidebar/useChange.js';
import { FailureButton } from '../../history/lab/api.js';
import { Approval } from './Approval.js';
import { Backfill } from './Backfill.js';
import { ProgressBar } from './ProgressBar.js';
import { Comparison } from './Comparison.js';
import { FormLink } from './FormLink.js';
import { ReportLink } from './ReportLink.js';
import { Results } from './Results.js';
import { Runs } from './RunItem.js';
import { Watermarks } from './Watermarks.js';
import { useJobs, useJobsStore } from './store.js';
import { useRunRequest, type RunRequest } from './useRunRequest.js';
import { useSharePage } from '../../../lab/spaces.js';

export function JobItem({ job }: { readonly job: Job }): JSX.Element {
  const { name, target, problem, when, paused, next_run, last_run, owner } = job;
  const store = useJobsStore();
  const change = useChange(store);
  const request = useRunRequest(job.id);
  const { jobs, permissions, mayRun } = useJobs();
  const sharePage = useSharePage(store, 'job', job.id, permissions);
  const readable = when.replace(/(?<=^once at ).*(Z|[+-]\d\d:\d\d)$/, at =>
    dayText(Date.parse(at))
  );
  const about = [
    withJobNames(readable, jobs),
    paused ? 'paused' : '',
    job.unapproved ? 'unapproved changes' : '',
    owner
  ];
  const coming = !paused && next_run ? comingText(next_run * 1000, zoneOf(job.trigger)) : '';
  const backfillPage = ['backfill', 'Backfill', () => <Backfill job={job} />] as const;
  return (
    <Item
      name={name}
      state={problem ? 'missing' : ((job.headline ?? last_run)?.state ?? 'new')}
      figure={job.waiting ? 'waiting' : coming}
      about={about
        .filter(Boolean)
        .map(text => ` · ${text}`)
        .join('')}
      reason={
        problem ||
        [
          last_run?.state === 'failed' ? last_run.error : '',
          last_run?.interruption,
          last_run?.warning && `Warning: ${last_run.warning}`,
          undeliveredText(last_run)
        ]
          .filter(Boolean)
          .join('\n')
      }
      below={
        <>
          {last_run?.progress ? <ProgressBar progress={last_run.progress} of={name} /> : null}
          {job.headline?.text ? (
            <p className="vgd-side-reason" title={job.headline.text} data-testid="job-headline">
              {job.headline.text}
            </p>
          ) : null}
          {waitingLines(job.waiting).map(line => (
            <p key={line} className="vgd-side-reason" title={line} data-testid="job-waiting">
              {line}
            </p>
          ))}
        </>
      }
      after={
        last_run?.state === 'failed' ? (
          <FailureButton api={store.api} job={job} run={last_run} />
        ) : null
      }
      testId={`job-${name}`}
    >
      <p className="vgd-side-target" title={target}>
        {target}
      </p>
      {last_run ? <ReportLink job={job.id} /> : null}
      {mayRun ? <FormLink job={job.id} /> : null}
      {job.unapproved ? <Approval job={job} files={job.unapproved} change={change} /> : null}
      {job.watermarks ? <Watermarks job={job} change={change} /> : null}
      <Actions job={job} change={change} request={request} />
      {request.feedback}
      <RequestError refused={change.refused} />
      <Pages
        of={name}
        pages={[
          ['runs', 'Runs', () => <Runs job={job} />],
          ['results', 'Results', () => <Results job={job} />],
          ['compare', 'Compare', () => <Comparison job={job} />],
          ...(hasSchedule(job.plan) ? [backfillPage] : []),
          ...sharePage
        ]}
      />
    </Item>
  );
}

function Actions(props: {
  readonly job: Job;
  readonly change: Change;
  readonly request: RunRequest;
}): JSX.Element {
  const { job, change, request } = props;
  const store = useJobsStore();
  const { mayRun, mayChange } = useJobs();
  const { id, name, paused, plan } = job;
  const run = mayRun ? (
    <>
      <button
        type="button"
        disabled={change.busy || request.busy}
        data-testid="run-now"
        onClick={() => {
          request.start({});
        }}
      >
        Run now
      </button>
      <button
        type="button"
        disabled={change.busy}
        data-testid="pause"
        onClick={() => {
          change.ask('POST', ['jobs', id, paused ? 'resume' : 'pause'], {});
        }}
      >
        {paused ? 'Resume' : 'Pause'}
      </button>
    </>
  ) : null;
  if (!mayChange) return <div className="vgd-side-actions">{run}</div>;
  return (
    <RemoveButton
      name={name}
      question="Stop the current run and delete the job and its run history? Executed notebooks are not deleted."
      busy={change.busy}
      onRemove={() => {
        change.ask('DELETE', ['jobs', id]);
      }}
    >
      {run}
      <button
        type="button"
        data-testid="change"
        onClick={() => {
          store.edit({ id, plan });
        }}
      >
        Edit…
      </button>
    </RemoveButton>
  );
}
