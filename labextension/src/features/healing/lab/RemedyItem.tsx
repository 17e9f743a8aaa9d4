/** A self-healing remedy and its outcome, with Apply, Undo, Dry run and Disable buttons. */

import { useState, type JSX } from 'react';
import { RequestError } from '../../../lab/sidebar/RequestError.js';
import { useChange } from '../../../lab/sidebar/useChange.js';
import { ActionButton, useOperationsStore } from '../../monitoring/lab/api.js';
import { useHealing } from './useHealing.js';
import type * as Rest from '../../../generated/rest.js';

const STATES: Readonly<Record<string, string>> = {
  proposed: 'awaiting approval',
  rehearsed: 'dry run',
  helped: 'helped',
  no_help: 'did not help',
  unknown: 'effect unknown'
};

export function RemedyItem(props: {
  readonly remedy: Rest.HealingAction;
  readonly flow: string;
}): JSX.Element {
  const { flow } = props;
  const { id, remedy, target, sentence, state, outcome, can_apply, can_undo } = props.remedy;
  const { rules = [] } = useHealing();
  const store = useOperationsStore();
  /** The server does not store dry runs, so the result is only in its response. */
  const [dryRun, setDryRun] = useState('');
  const change = useChange({
    async change(method, path, body) {
      setDryRun('');
      const action = (await store.change(method, path, body)) as Partial<Rest.HealingAction> | null;
      if (action?.state === 'rehearsed') setDryRun(action.sentence ?? '');
    }
  });
  const run = { needs: 'deployments:run', change } as const;
  const scope = flow || '*';
  const isForbidden = rules.some(
    rule =>
      rule.mode === 'forbid' &&
      [scope, '*'].includes(rule.flow) &&
      [remedy, '*'].includes(rule.remedy)
  );
  return (
    <div className="vgd-ops-remedy" data-testid="remedy">
      <p>{sentence}</p>
      <div className="vgd-side-actions">
        <em>{STATES[state === 'done' ? outcome : state] ?? state}</em>
        {can_apply ? (
          <ActionButton
            {...run}
            label="Apply now"
            request={['POST', ['healing', 'actions', id, 'apply'], {}]}
          />
        ) : null}
        {can_undo ? (
          <ActionButton
            {...run}
            label="Undo"
            request={['POST', ['healing', 'actions', id, 'undo'], {}]}
          />
        ) : null}
        {state === 'rehearsed' ? null : (
          <ActionButton
            {...run}
            label="Dry run"
            title="Preview this remedy without making changes"
            request={['POST', ['healing', 'actions'], { flow, remedy, target, dry_run: true }]}
          />
        )}
        {isForbidden ? (
          <em>disabled</em>
        ) : (
          <ActionButton
            label="Disable"
            title={`Never apply this remedy automatically${flow ? ` for ${flow}` : ''}`}
            needs="deployments:change"
            change={change}
            request={['PUT', ['healing', 'rules'], { flow: scope, remedy, mode: 'forbid' }]}
          />
        )}
      </div>
      {dryRun ? <p role="status">{dryRun}</p> : null}
      <RequestError refused={change.refused} />
    </div>
  );
}
