/** When a job runs: each kind of trigger with its fields, said in words, and the next times. */

import { useId, type JSX } from 'react';
import { CrontabInput, EVERY_MORNING } from '../../../../canvas/form/CrontabInput.js';
import { IntervalInput } from '../../../../canvas/form/IntervalInput.js';
import { ChoiceRow, TextRow } from '../../../../canvas/form/rows.js';
import { hasSchedule } from '../../model/backfills.js';
import type { JsonObject } from '../../../../model/entry.js';
import { momentOfDay } from '../../../../model/moment.js';
import { useJobs } from '../store.js';
import { useField, usePlan } from './plan.js';
import { Choice, Text } from './rows.js';

const DAY_MS = 86_400_000;

const KINDS = [
  ['cron', 'at specific times'],
  ['interval', 'at an interval'],
  ['once', 'once'],
  ['job', 'after another job'],
  ['file', 'when a file changes'],
  ['topic', 'when a message arrives'],
  ['none', 'only on demand']
] as const;

export const ZONE = new Intl.DateTimeFormat().resolvedOptions().timeZone;

/** What a trigger of a kind begins with. */
export function newTrigger(kind: string): JsonObject {
  switch (kind) {
    case 'cron':
      return { kind, cron: EVERY_MORNING, timezone: ZONE };
    case 'interval':
      return { kind, every_s: 3600, timezone: ZONE };
    case 'once':
      return { kind, at: new Date(Date.now() + DAY_MS).toISOString(), timezone: ZONE };
    case 'job':
      return { kind, job: '', when: 'success' };
    case 'file':
      return { kind, path: '' };
    case 'topic':
      return { kind, topic: '' };
    default:
      return { kind };
  }
}

export function TriggerFields(props: {
  /** When it runs, in words; empty while the trigger is wrong. */
  readonly when: string;
  /** The next times, in seconds since the epoch. */
  readonly next: readonly number[];
}): JSX.Element {
  const { when, next } = props;
  const { plan, set } = usePlan();
  const field = useField('trigger.kind');
  return (
    <fieldset className="vgd-job-part">
      <legend>When</legend>
      <ChoiceRow
        title="It runs"
        {...field}
        choices={KINDS}
        onChange={chosen => {
          set('trigger', newTrigger(chosen));
        }}
      />
      <OfKind kind={field.value} />
      {hasSchedule(plan) ? (
        <Text
          path="trigger.parameter"
          title="Parameter for the due time"
          description="Gets the time that each run is for. It is also in the variable VGD_DUE_TIME."
        />
      ) : null}
      <div className="vgd-job-next" role="status" data-testid="job-next">
        {when ? <b>{when}</b> : null}
        {next.length > 0 ? (
          <ol>
            {next.map(due => (
              <li key={due}>{momentOfDay(due * 1000)}</li>
            ))}
          </ol>
        ) : null}
      </div>
    </fieldset>
  );
}

function OfKind({ kind }: { readonly kind: string }): JSX.Element | null {
  switch (kind) {
    case 'cron':
      return <Cron />;
    case 'interval':
      return <Interval />;
    case 'once':
      return <Once />;
    case 'job':
      return <AfterJob />;
    case 'file':
      return (
        <>
          <Text
            path="trigger.path"
            title="File"
            description="Path of a file, or a pattern for several: data/*.csv."
          />
          <Text path="trigger.parameter" title="Parameter for the paths" />
        </>
      );
    case 'topic':
      return (
        <>
          <Text
            path="trigger.topic"
            title="Topic"
            description="+ matches one level, # all remaining levels: plant/+/done."
          />
          <Text path="trigger.parameter" title="Parameter for the payload" />
        </>
      );
    default:
      return null;
  }
}

function Cron(): JSX.Element {
  const { set } = usePlan();
  const id = useId();
  const { value, finding, testId } = useField('trigger.cron');
  const zone = useField('trigger.timezone').value;
  return (
    <>
      <div className="vgd-field" data-invalid={finding !== undefined}>
        <CrontabInput
          id={id}
          value={value}
          testId={testId}
          onChange={cron => {
            set('trigger.cron', cron);
          }}
        />
        {finding ? <p className="vgd-finding">{finding}</p> : null}
      </div>
      <Text
        path="trigger.timezone"
        title="Time zone"
        description={
          zone === ZONE ? 'The time zone of this browser.' : `This browser is in ${ZONE}.`
        }
      />
    </>
  );
}

function Interval(): JSX.Element {
  const { set } = usePlan();
  const { value, finding, testId } = useField('trigger.every_s');
  return (
    <div className="vgd-field" data-invalid={finding !== undefined}>
      <IntervalInput
        value={value}
        label="Interval"
        testId={testId}
        onChange={seconds => {
          set('trigger.every_s', seconds);
        }}
      />
      {finding ? <p className="vgd-finding">{finding}</p> : null}
    </div>
  );
}

function Once(): JSX.Element {
  const { set } = usePlan();
  const field = useField('trigger.at');
  return (
    <TextRow
      title="Date and time"
      description="In your time zone."
      {...field}
      type="datetime-local"
      value={localText(field.value)}
      onChange={text => {
        const moment = new Date(text);
        set('trigger.at', Number.isNaN(moment.getTime()) ? text : moment.toISOString());
      }}
    />
  );
}

/** A moment as the browser's field for it takes it: local time without a zone. */
function localText(iso: string): string {
  const moment = new Date(iso);
  if (Number.isNaN(moment.getTime())) return '';
  const shifted = new Date(moment.getTime() - moment.getTimezoneOffset() * 60_000);
  return shifted.toISOString().slice(0, 16);
}

function AfterJob(): JSX.Element {
  const { jobs } = useJobs();
  return (
    <>
      <Choice
        path="trigger.job"
        title="Job"
        choices={[['', '(choose)'], ...jobs.map(({ id, name }) => [id, name] as const)]}
      />
      <Choice
        path="trigger.when"
        title="When it has ended"
        choices={[
          ['success', 'well'],
          ['failure', 'with an error'],
          ['end', 'in any way']
        ]}
      />
      <Text path="trigger.parameter" title="Parameter for its results" />
    </>
  );
}
