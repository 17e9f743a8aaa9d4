/** An input for a cron expression, with examples. */

import type { JSX } from 'react';

const SAMPLES = [
  ['0 8 * * *', 'every day at 8:00'],
  ['0 8 * * 1-5', 'weekdays at 8:00'],
  ['*/10 * * * *', 'every 10 minutes'],
  ['0 * * * *', 'every hour'],
  ['0 0 1 * *', 'first day of the month']
] as const;

/** The default cron expression. */
export const EVERY_MORNING = SAMPLES[0][0];

export function CrontabInput(props: {
  readonly id: string;
  readonly value: string;
  readonly testId: string;
  readonly onChange: (crontab: string) => void;
}): JSX.Element {
  const { id, value, testId, onChange } = props;
  return (
    <>
      <input
        type="text"
        className="vgd-mono"
        aria-label="Cron expression: minute, hour, day, month, weekday"
        data-testid={testId}
        value={value}
        list={`${id}-samples`}
        onChange={event => {
          onChange(event.target.value);
        }}
      />
      <datalist id={`${id}-samples`}>
        {SAMPLES.map(([text, label]) => (
          <option key={text} value={text}>
            {label}
          </option>
        ))}
      </datalist>
      <p className="vgd-description">
        Minute, hour, day of month, month, day of week, or a preset such as @daily
      </p>
    </>
  );
}
