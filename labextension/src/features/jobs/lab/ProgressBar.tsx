/** The progress bar of a run or a backfill. */

import type { JSX } from 'react';
import type { Progress } from '../model/jobs.js';

export function ProgressBar(props: {
  readonly progress: Progress;
  readonly of: string;
}): JSX.Element {
  const { done, of, text } = props.progress;
  return (
    <div className="vgd-run-progress" data-testid="progress">
      <progress aria-label={`Progress of ${props.of}`} value={done} max={Math.max(1, of)} />
      <span>{[of ? `${done} of ${of}` : '', text].filter(Boolean).join(' · ')}</span>
    </div>
  );
}
