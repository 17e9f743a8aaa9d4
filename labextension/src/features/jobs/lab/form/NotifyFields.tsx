/** The job form's notification fields: recipients, events and the contents of emails. */

import type { JSX } from 'react';
import { Icon } from '../../../../canvas/icons.js';
import { CheckRow, ChoiceRow } from '../../../../canvas/form/rows.js';
import { textOf, type Json } from '../../../../model/entry.js';
import { fieldAt } from '../../model/plan.js';
import { useField, usePlan } from './plan.js';
import { Text } from './rows.js';

const OCCASIONS = [
  ['["failure","recovery"]', 'On failure and recovery'],
  ['["failure"]', 'On failure'],
  ['["recovery"]', 'On recovery'],
  ['["failure","success"]', 'On failure and success'],
  ['["success"]', 'On success']
] as const;

const ENCLOSURES = [
  ['pdf', 'Attach report as PDF'],
  ['html', 'Attach report as HTML'],
  ['tables', 'Attach output tables']
] as const;

function canAttach(to: Json | undefined, on: Json | undefined): boolean {
  return textOf(to).startsWith('mailto:') && JSON.stringify(on) !== '["failure"]';
}

function isFailureEmail(to: Json | undefined, on: Json | undefined): boolean {
  return textOf(to).startsWith('mailto:') && (!Array.isArray(on) || on.includes('failure'));
}

export function NotifyFields(): JSX.Element {
  const { plan, set } = usePlan();
  const notify = fieldAt(plan, 'notify');
  const rows: readonly Json[] = Array.isArray(notify) ? notify : [];
  return (
    <div className="vgd-job-notify" role="group" aria-label="Notifications">
      {rows.map((_, index) => (
        <Row key={index} index={index} />
      ))}
      <button
        type="button"
        className="vgd-button vgd-add"
        data-testid="notify-add"
        onClick={() => {
          set('notify', [...rows, { on: ['failure', 'recovery'], to: 'log' }]);
        }}
      >
        <Icon name="plus" size={12} /> Add notification
      </button>
    </div>
  );
}

function Row({ index }: { readonly index: number }): JSX.Element {
  const { plan, findings, set } = usePlan();
  const path = `notify.${index}`;
  const chosen = fieldAt(plan, `${path}.attach`);
  const attached: readonly Json[] = Array.isArray(chosen) ? chosen : [];
  // checked attachments stay visible, so that they can be unchecked
  const offersAttachments =
    attached.length > 0 || canAttach(fieldAt(plan, `${path}.to`), fieldAt(plan, `${path}.on`));
  const includesError = fieldAt(plan, `${path}.include_error`) === true;
  const offersError =
    includesError || isFailureEmail(fieldAt(plan, `${path}.to`), fieldAt(plan, `${path}.on`));
  const finding = findings.get(`${path}.attach`) ?? findings.get(`${path}.include_error`);
  return (
    <fieldset aria-label={`Notification ${index + 1}`}>
      <button
        type="button"
        className="vgd-tool"
        aria-label={`Remove notification ${index + 1}`}
        data-testid={`notify-remove-${index}`}
        onClick={() => {
          set(path, undefined);
        }}
      >
        <Icon name="close" size={12} />
      </button>
      <Text
        path={`${path}.to`}
        title="Send to"
        description="mailto:ops@plant.example, an Apprise URL (slack://…, discord://…, ntfy://…), a webhook (https://…), flow:DEPLOYMENT/NODE, or log"
      />
      <ChoiceRow
        title="When"
        {...useField(`${path}.on`)}
        choices={OCCASIONS}
        onChange={on => {
          set(`${path}.on`, JSON.parse(on) as Json);
        }}
      />
      {offersError ? (
        <CheckRow
          title="Include the error message"
          testId={`job-${path}.include_error`}
          checked={includesError}
          onChange={isOn => {
            set(`${path}.include_error`, isOn);
          }}
        />
      ) : null}
      {offersAttachments
        ? ENCLOSURES.map(([kind, title]) => (
            <CheckRow
              key={kind}
              title={title}
              testId={`job-${path}.attach-${kind}`}
              checked={attached.includes(kind)}
              onChange={isOn => {
                const others = attached.filter(each => each !== kind);
                set(`${path}.attach`, isOn ? [...others, kind] : others);
              }}
            />
          ))
        : null}
      {finding ? <p className="vgd-finding">{finding}</p> : null}
    </fieldset>
  );
}
