/** A shareable link to the form that runs a job with other parameters. */

import type { JSX } from 'react';
import { Icon } from '../../../canvas/icons.js';
import { useHub } from '../../../lab/spaces.js';
import { useJobsStore } from './store.js';

export function FormLink({ job }: { readonly job: string }): JSX.Element {
  const { api } = useJobsStore();
  const address = useHub()?.formOf(api.space ?? '', job) ?? api.address(`jobs/${job}/form`);
  return (
    <a
      className="vgd-report-link"
      href={address}
      target="_blank"
      rel="noreferrer"
      data-testid="open-form"
    >
      Open form <Icon name="export" size={11} />
    </a>
  );
}
