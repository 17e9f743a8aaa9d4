/** Picks when a job runs: daily, weekly, monthly, at an interval, or by a cron expression. */

import { useId, useState, type JSX } from 'react';
import { CrontabInput, EVERY_MORNING } from '../../../canvas/form/CrontabInput.js';
import { IntervalInput } from '../../../canvas/form/IntervalInput.js';
import { ChoiceRow, TextRow } from '../../../canvas/form/rows.js';
import { textOf, typedText, type JsonObject } from '../../../model/entry.js';
import { cronOf, recurrenceOf, type Frequency, type Recurrence } from '../model/recurrence.js';

type Choices = readonly (readonly [string, string])[];

export const ZONE = new Intl.DateTimeFormat().resolvedOptions().timeZone;
export const DAILY: JsonObject = { kind: 'cron', cron: EVERY_MORNING, timezone: ZONE };

const WEEKDAYS = ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun'];
const DAYS: Choices = [
  ...Array.from({ length: 31 }, (_, index) => [`${index + 1}`, `${index + 1}`] as const),
  ['L', 'Last day']
];

export function SchedulePicker(props: {
  /** A job's trigger. It is only rewritten when the user changes a control. */
  readonly trigger: JsonObject;
  /** Prefix of the test ids. */
  readonly testId: string;
  /** The server's validation error for the expression or the interval. */
  readonly problem: string | undefined;
  /** Further kinds of triggers, with their labels and initial values. */
  readonly others?: { readonly choices: Choices; create(kind: string): JsonObject };
  readonly onChange: (trigger: JsonObject) => void;
}): JSX.Element {
  const { trigger, testId, problem, others, onChange } = props;
  const id = useId();
  const cron = textOf(trigger['cron']);
  const [picked, setPicked] = useState(() => recurrenceOf(cron));
  const mode = trigger['kind'] === 'cron' ? picked.frequency : textOf(trigger['kind']);
  const isRepeated = trigger['kind'] === 'cron' || trigger['kind'] === 'interval';
  const common: JsonObject = {
    timezone: textOf(trigger['timezone']) || ZONE,
    ...(isRepeated && trigger['parameter'] ? { parameter: trigger['parameter'] } : {})
  };
  const pick = (change: Partial<Recurrence>): void => {
    const next = { ...picked, ...change };
    setPicked(next);
    onChange({
      kind: 'cron',
      cron: (next.frequency === 'cron' && cron) || cronOf(next),
      ...common
    });
  };
  const choose = (chosen: string): void => {
    if (chosen === 'interval') onChange({ kind: chosen, every_s: 3600, ...common });
    else if (others?.choices.some(([kind]) => kind === chosen)) onChange(others.create(chosen));
    else pick({ frequency: chosen as Frequency });
  };
  const lacksDays = mode === 'weekly' && picked.weekdays.length === 0;
  const timeProblem = picked.time ? problem : 'Enter a time.';
  return (
    <>
      <ChoiceRow
        title="Run"
        testId={`${testId}.kind`}
        value={mode}
        choices={[
          ['daily', 'Every day'],
          ['weekly', 'On selected weekdays'],
          ['monthly', 'Every month'],
          ['interval', 'At an interval'],
          ...(others?.choices ?? []),
          ['cron', 'Cron expression (advanced)']
        ]}
        onChange={choose}
      />
      {mode === 'weekly' ? (
        <div className="vgd-field" data-invalid={lacksDays}>
          <div className="vgd-weekdays" role="group" aria-label="Weekdays">
            {WEEKDAYS.map((name, index) => {
              const day = (index + 1) % 7;
              const rest = picked.weekdays.filter(each => each !== day);
              const isOn = rest.length < picked.weekdays.length;
              return (
                <button
                  key={name}
                  type="button"
                  className={`vgd-button${isOn ? ' vgd-button-primary' : ''}`}
                  aria-pressed={isOn}
                  data-testid={`${testId}.${name}`}
                  onClick={() => {
                    pick({ weekdays: isOn ? rest : [...rest, day] });
                  }}
                >
                  {name}
                </button>
              );
            })}
          </div>
          {lacksDays ? <p className="vgd-finding">Select at least one day.</p> : null}
        </div>
      ) : null}
      {mode === 'monthly' ? (
        <ChoiceRow
          title="Day of month"
          testId={`${testId}.day`}
          value={picked.day}
          choices={DAYS}
          description={Number(picked.day) > 28 ? 'Months without this day are skipped.' : ''}
          onChange={day => {
            pick({ day });
          }}
        />
      ) : null}
      {['daily', 'weekly', 'monthly'].includes(mode) ? (
        <TextRow
          title="Time"
          type="time"
          testId={`${testId}.time`}
          value={picked.time}
          finding={lacksDays ? undefined : timeProblem}
          onChange={time => {
            pick({ time });
          }}
        />
      ) : null}
      {mode === 'cron' || mode === 'interval' ? (
        <div className="vgd-field" data-invalid={problem !== undefined}>
          {mode === 'cron' ? (
            <CrontabInput
              id={id}
              value={cron}
              testId={`${testId}.cron`}
              onChange={text => {
                setPicked({ ...recurrenceOf(text), frequency: 'cron' });
                onChange({ ...trigger, cron: text });
              }}
            />
          ) : (
            <>
              <span className="vgd-field-label">Every</span>
              <IntervalInput
                value={typedText(trigger['every_s'])}
                label="Interval"
                testId={`${testId}.every_s`}
                onChange={seconds => {
                  onChange({ ...trigger, every_s: seconds });
                }}
              />
            </>
          )}
          {problem ? <p className="vgd-finding">{problem}</p> : null}
        </div>
      ) : null}
    </>
  );
}
