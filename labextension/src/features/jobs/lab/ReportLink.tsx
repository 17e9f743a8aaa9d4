/** A shareable link to the report of a job or of one run. */

import type { JSX } from 'react';
import { Icon } from '../../../canvas/icons.js';
import { useHub } from '../../../lab/spaces.js';
import { useJobsStore } from './store.js';

export function ReportLink(props: { readonly job: string; readonly run?: string }): JSX.Element {
  const { job, run } = props;
  const { api } = useJobsStore();
  const address = useHub()?.reportOf(api.space ?? '', job) ?? api.address(`jobs/${job}/report`);
  return (
    <a
      className="vgd-report-link"
      href={run ? `${address}?run=${run}` : address}
      target="_blank"
      rel="noreferrer"
      data-testid={run ? 'open-report' : 'open-latest-report'}
    >
      {run ? 'Report' : 'Latest report'} <Icon name="export" size={11} />
    </a>
  );
}
