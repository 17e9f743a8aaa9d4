/** The job form: target, parameters, schedule, notifications, retries and limits. */

import {
  useEffect,
  useMemo,
  useRef,
  useState,
  type FormEvent,
  type JSX,
  type KeyboardEvent
} from 'react';
import { ChoiceRow, PairsRow } from '../../../../canvas/form/rows.js';
import { Section } from '../../../../canvas/form/Section.js';
import { textOf, type JsonObject } from '../../../../model/entry.js';
import { reasonOf } from '../../../../model/reason.js';
import { hasSchedule } from '../../model/backfills.js';
import { findingsOf } from '../../model/check.js';
import { fieldAt, withField } from '../../model/plan.js';
import { withTypedValues } from '../../model/parameterValues.js';
import { catchUpChoices, hasTrigger, withoutUnused } from '../../model/unusedOptions.js';
import { groupsWith } from '../../../../model/spaces.js';
import type { FieldErrors } from '../../../../model/validate.js';
import { ApiError } from '../../../../lab/api.js';
import { useIsGuest } from '../../../../lab/sidebar/store.js';
import { useHub, type Hub } from '../../../../lab/spaces.js';
import { useJobsStore, type Draft } from '../store.js';
import { NotifyFields } from './NotifyFields.js';
import { BUILT_IN, BuiltInParameters, ParameterFields, useTarget } from './ParameterFields.js';
import { PlanContext, usePlan, type JobFormState } from './plan.js';
import { Amount, Choice, Text } from './rows.js';
import { CheckRow } from '../../../../canvas/form/rows.js';
import { InterruptRow } from '../../canvas/InterruptRow.js';
import { DAILY } from '../../canvas/SchedulePicker.js';
import { TriggerFields, TriggerParameter } from './TriggerFields.js';
import { useChecked } from './useChecked.js';

export function JobForm({ draft }: { readonly draft: Draft }): JSX.Element {
  const store = useJobsStore();
  const isNew = draft.id === '';
  const [initial] = useState<JsonObject>({ trigger: DAILY, ...draft.plan });
  const [entered, setPlan] = useState(initial);
  const hub = useHub();
  const isGuest = useIsGuest();
  const groups =
    hub && isNew && !store.api.space ? groupsWith(hub.getSnapshot(), 'jobs:change') : [];
  const [space, setSpace] = useState('');
  const [busy, setBusy] = useState(false);
  const [refused, setRefused] = useState('');
  const [fileVersion, setFileVersion] = useState(0);
  const { parameters, proposedName } = useTarget(textOf(entered['target']), fileVersion);
  const [isNamed, setNamed] = useState(!isNew || Boolean(draft.plan['name']));
  const plan = useMemo<JsonObject>(
    () => (isNamed || !proposedName ? entered : { ...entered, name: proposedName }),
    [entered, isNamed, proposedName]
  );
  const typed = useMemo(
    () => withoutUnused(withTypedValues(plan, draft.plan, parameters)),
    [plan, draft, parameters]
  );
  const { checked, failure } = useChecked(typed, fileVersion);
  const formState = useMemo<JobFormState>(() => {
    // do not report a missing file before the user has entered one
    const findings = new Map(
      plan['target'] === '' && !refused ? [] : findingsOf(checked?.problems)
    );
    return {
      plan: { ...checked?.defaults, ...plan },
      parameters,
      warnings: checked?.warnings ?? [],
      findings,
      set: (path, value) => {
        if (path === 'name') setNamed(true);
        setPlan(before => withField({ ...checked?.defaults, ...before }, path, value));
      }
    };
  }, [plan, parameters, checked, refused]);
  const box = useRef<HTMLFormElement>(null);
  useEffect(() => {
    box.current?.querySelector('input')?.focus();
  }, []);
  const close = (): void => {
    store.edit(null);
  };
  const cellToTag = checked?.cell_to_tag ?? null;
  const tag = async (cell: number): Promise<void> => {
    setBusy(true);
    try {
      await store.tag?.(textOf(plan['target']), cell);
      setRefused('');
      setFileVersion(fileVersion + 1);
    } catch (error) {
      setRefused(reasonOf(error));
    }
    setBusy(false);
  };
  const save = async (): Promise<void> => {
    setBusy(true);
    try {
      if (hub && space) await addInGroup(hub, space, typed);
      else
        await store.change(isNew ? 'POST' : 'PATCH', isNew ? ['jobs'] : ['jobs', draft.id], typed);
      close();
    } catch (error) {
      const fields =
        error instanceof ApiError ? findingsOf(error.problems) : new Map<string, string>();
      // the check while typing does not find everything, such as a cycle of jobs
      const isHighlighted = [...fields.keys()].some(field => !field.startsWith('trigger.job'));
      setRefused(isHighlighted && !space ? 'Fix the highlighted fields.' : reasonOf(error));
      setBusy(false);
    }
  };
  return (
    <PlanContext.Provider value={formState}>
      <form
        ref={box}
        className="vgd-job-form"
        aria-label={isNew ? 'New job' : 'Edit job'}
        data-testid="job-form"
        noValidate
        onSubmit={(event: FormEvent) => {
          event.preventDefault();
          void save();
        }}
        onKeyDown={(event: KeyboardEvent) => {
          // only Cancel discards what was entered
          if (event.key === 'Escape' && entered === initial) close();
        }}
      >
        <h2>{isNew ? 'New job' : 'Edit job'}</h2>
        {isGuest ? null : (
          <Text
            path="target"
            title="Notebook or flow"
            description={
              store.api.space
                ? `File path in ${store.api.space}.`
                : 'File path. You can also right-click a file and choose “Schedule…”.'
            }
          />
        )}
        {groups.length > 0 ? (
          <ChoiceRow
            title="Space"
            testId="job-space"
            value={space}
            choices={[['', 'Personal'], ...groups.map(group => [group, group] as const)]}
            description={
              space
                ? 'The saved file is copied to this space. To copy the data that it reads, choose “Copy to Group…” in the file browser.'
                : ''
            }
            onChange={setSpace}
          />
        ) : null}
        <Text path="name" title="Name" description="Default: the file name." />
        <p className="vgd-description vgd-form-intro">
          Each run writes its report to its own folder in runs/, and also to the report’s File if
          that is set. “Latest report” opens the newest.
        </p>
        <ParameterFields />
        {cellToTag !== null && store.tag ? (
          <button
            type="button"
            className="vgd-button"
            disabled={busy}
            data-testid="job-tag-cell"
            onClick={() => void tag(cellToTag)}
          >
            Tag cell {cellToTag + 1} “parameters”
          </button>
        ) : null}
        <TriggerFields when={checked?.when ?? ''} next={checked?.next ?? []} />
        <InterruptRow
          value={textOf(plan['on_interrupt'])}
          testId="job-on_interrupt"
          onChange={value => {
            formState.set('on_interrupt', value);
          }}
        />
        <NotifySection />
        <RetrySection />
        <Limits />
        <div className="vgd-job-foot">
          {refused || failure ? (
            <p className="vgd-finding" role="alert" data-testid="job-refused">
              {refused || failure}
            </p>
          ) : null}
          <button type="button" className="vgd-button" data-testid="job-cancel" onClick={close}>
            Cancel
          </button>
          <button
            type="submit"
            className="vgd-button vgd-button-primary"
            disabled={busy}
            data-testid="job-save"
          >
            {isNew ? 'Schedule' : 'Save'}
          </button>
        </div>
      </form>
    </PlanContext.Provider>
  );
}

/** Copies the file of a job to a group's space, adds the job there, and shows it. */
async function addInGroup(hub: Hub, space: string, plan: JsonObject): Promise<void> {
  const target = await hub.actions.copyToGroup(space, textOf(plan['target']));
  await hub.home.inSpace(space).request('POST', ['jobs'], { ...plan, target });
  hub.unfold(space);
  hub.actions.showSpaces();
}

/** The field path prefixes of each collapsible section. */
const RETRIES = ['retries'];
const LIMITS = [
  'timeout_s',
  'catch_up',
  'at_once',
  'when_busy',
  'keep',
  'placement',
  'kernel',
  'record_pandas'
];

function isWrong(findings: FieldErrors, fields: readonly string[]): boolean {
  return [...findings.keys()].some(path => fields.includes(path.split('.')[0] ?? ''));
}

function NotifySection(): JSX.Element {
  const { plan, findings } = usePlan();
  const isUsed = fieldAt(plan, 'notify.0') !== undefined;
  return (
    <Section title="Notifications" open={isUsed} wrong={isWrong(findings, ['notify'])}>
      <NotifyFields />
    </Section>
  );
}

function RetrySection(): JSX.Element {
  const { plan, findings } = usePlan();
  const tries = Number(fieldAt(plan, 'retries.times') ?? 0);
  return (
    <Section title="Retries" open={tries > 0} wrong={isWrong(findings, RETRIES)}>
      <Amount path="retries.times" title="Number of retries" />
      {tries > 0 ? (
        <>
          <Amount path="retries.delay_s" title="Retry delay (seconds)" />
          <Amount path="retries.factor" title="Backoff multiplier" />
          <Amount path="retries.most_s" title="Maximum retry delay (seconds)" />
        </>
      ) : null}
    </Section>
  );
}

function Limits(): JSX.Element {
  const { plan, findings, set } = usePlan();
  const catchUp = catchUpChoices(plan);
  const builtIn = BUILT_IN.map(name => `parameters.${name}`);
  const isRecorded = plan['record_pandas'] === true;
  const hasDueParameter = hasSchedule(plan) && Boolean(fieldAt(plan, 'trigger.parameter'));
  return (
    <Section
      title="Advanced"
      open={
        hasDueParameter || isRecorded || builtIn.some(path => fieldAt(plan, path) !== undefined)
      }
      wrong={
        isWrong(findings, LIMITS) ||
        builtIn.some(path => findings.has(path)) ||
        (hasSchedule(plan) && findings.has('trigger.parameter'))
      }
    >
      {hasSchedule(plan) ? (
        <TriggerParameter
          title="Scheduled time parameter"
          description="This parameter receives each run’s scheduled time, which is also available in VGD_DUE_TIME."
        />
      ) : null}
      <BuiltInParameters />
      <Amount
        path="timeout_s"
        title="Timeout (seconds)"
        description="Runs that exceed the timeout are stopped and have 10 seconds to clean up. Default: no limit."
        none={null}
      />
      {catchUp.length > 0 ? (
        <Choice path="catch_up" title="Runs missed while the server was down" choices={catchUp} />
      ) : null}
      {textOf(plan['target']).endsWith('.ipynb') ? (
        <>
          <Text
            path="kernel"
            title="Kernel"
            description="For example, python3. Default: the notebook’s kernel."
          />
          <CheckRow
            title="Record pandas steps and findings"
            testId="job-record_pandas"
            checked={isRecorded}
            finding={findings.get('record_pandas')}
            onChange={checked => {
              set('record_pandas', checked);
            }}
          />
        </>
      ) : null}
      <Amount path="at_once" title="Maximum concurrent runs" />
      {hasTrigger(plan) ? (
        <Choice
          path="when_busy"
          title="When the limit is reached"
          choices={[
            ['wait', 'Queue the run'],
            ['skip', 'Skip the run']
          ]}
        />
      ) : null}
      <Amount path="keep.runs" title="Number of runs to keep" />
      <PairsRow
        title="Worker labels"
        about="For example, site = plant-1. By default, the job runs on the server’s machine."
        testId="job-labels"
        value={fieldAt(plan, 'placement.labels')}
        finding={findings.get('placement.labels')}
        onChange={labels => {
          set('placement', Object.keys(labels).length > 0 ? { labels } : null);
        }}
      />
    </Section>
  );
}
