/** Shows how far a job's incremental loads have read, with a button that resets them. */

import { useState, type JSX } from 'react';
import type { Change } from '../../../lab/sidebar/useChange.js';
import type { Job } from '../model/jobs.js';
import { useJobs } from './store.js';

interface Props {
  readonly job: Job;
  readonly change: Change;
}

export function Watermarks({ job, change }: Props): JSX.Element {
  const { mayChange } = useJobs();
  return (
    <div data-testid="watermarks">
      {job.watermarks?.map(({ step, column, value }, index) => (
        <p key={index}>
          “{step}” has loaded {column} up to {value}
        </p>
      ))}
      {mayChange ? <ResetButton job={job} change={change} /> : null}
    </div>
  );
}

function ResetButton({ job, change }: Props): JSX.Element {
  const [isConfirming, setConfirming] = useState(false);
  const toggle = (): void => {
    setConfirming(!isConfirming);
  };
  const reset = (): void => {
    change.ask('POST', ['jobs', job.id, 'reset-watermarks'], {});
    toggle();
  };
  return (
    <div className="vgd-side-actions">
      {isConfirming ? (
        <>
          <span>Load all records again in the next run? Steps that append will repeat rows.</span>
          <button type="button" className="vgd-side-danger" disabled={change.busy} onClick={reset}>
            Reset
          </button>
        </>
      ) : null}
      <button type="button" onClick={toggle}>
        {isConfirming ? 'Cancel' : 'Reset watermark…'}
      </button>
    </div>
  );
}
