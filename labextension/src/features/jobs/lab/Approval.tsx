/** Shows the unapproved changes to a job's files, with Review and Approve buttons. */

import { useState, type JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { RequestError } from '../../../lab/sidebar/RequestError.js';
import type { Change } from '../../../lab/sidebar/useChange.js';
import type { Job } from '../model/jobs.js';
import { useJobs, useJobsStore } from './store.js';
import { reasonOf } from '../../../model/reason.js';

interface Props {
  readonly job: Job;
  readonly files: readonly string[];
  readonly change: Change;
}

type Review = Rest.Responses['reviewJob'];

export function Approval({ job, files, change }: Props): JSX.Element {
  const { api } = useJobsStore();
  const { mayChange } = useJobs();
  const [{ review, problem }, show] = useState<{ review?: Review; problem?: string }>({});
  const path = ['jobs', job.id, 'approval'];
  const load = (): void => {
    void api
      .request('GET', path)
      .then(
        data => ({ review: data as Review }),
        (error: unknown) => ({ problem: reasonOf(error) })
      )
      .then(show);
  };
  const approve = (): void => {
    change.ask('POST', path, { digest: review?.digest ?? '' });
    show({});
  };
  return (
    <div data-testid="approval">
      <p className="vgd-side-reason">
        The changes to {(review?.files ?? files).join(', ')} will not run until they are approved by
        someone with permission to schedule jobs.
      </p>
      {review?.diff ? <pre className="vgd-side-log">{review.diff}</pre> : null}
      {mayChange ? (
        <div className="vgd-side-actions">
          <button type="button" disabled={change.busy} onClick={review ? approve : load}>
            {review ? 'Approve' : 'Review changes'}
          </button>
        </div>
      ) : null}
      <RequestError refused={problem ?? ''} />
    </div>
  );
}
