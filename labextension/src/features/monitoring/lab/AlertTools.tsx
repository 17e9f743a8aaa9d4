/** The actions for a firing alert: read its runbook, acknowledge it or silence it. */

import type { JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { RequestError } from '../../../lab/sidebar/RequestError.js';
import { useChange } from '../../../lab/sidebar/useChange.js';
import { ActionButton } from './ActionButton.js';
import { useOperationsStore } from './store.js';
import { ownerOf } from '../../../model/spaces.js';

const SILENCES = [
  [3600, 'Silence for 1 hour'],
  [86_400, 'Silence for 1 day']
] as const;

export function AlertTools(props: {
  readonly alert: Rest.Alert;
  readonly flow: string;
}): JSX.Element {
  const { id, name, runbook, silenced, acknowledged } = props.alert;
  const acknowledgedBy = acknowledged && ownerOf(acknowledged.by);
  const change = useChange(useOperationsStore());
  const buttonProps = { needs: 'deployments:change', change } as const;
  const matchers = { alertname: name, ...(props.flow ? { flow: props.flow } : {}) };
  return (
    <>
      {runbook ? (
        <details>
          <summary>Runbook</summary>
          <p>{runbook}</p>
        </details>
      ) : null}
      <div className="vgd-side-actions">
        {acknowledgedBy === null ? (
          <ActionButton
            {...buttonProps}
            label="Acknowledge"
            request={['POST', ['alerts', id, 'acknowledge'], {}]}
          />
        ) : (
          <em>acknowledged{acknowledgedBy ? ` by ${acknowledgedBy}` : ''}</em>
        )}
        {silenced ? (
          <em>silenced</em>
        ) : (
          SILENCES.map(([duration_s, label]) => (
            <ActionButton
              {...buttonProps}
              key={label}
              label={label}
              request={['POST', ['silences'], { matchers, duration_s }]}
            />
          ))
        )}
      </div>
      <RequestError refused={change.refused} />
    </>
  );
}
