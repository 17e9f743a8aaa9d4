/** An input for a node's schedule: none, an interval or a cron expression. */

import type { JSX } from 'react';
import { typedText, type Json } from '../../model/entry.js';
import { CrontabInput, EVERY_MORNING } from './CrontabInput.js';
import type { InputProps } from './inputs.js';
import { IntervalInput } from './IntervalInput.js';

export function ScheduleInput(
  props: InputProps & {
    readonly crontab: string;
    readonly onCrontab: (crontab: string, repeat: Json) => void;
  }
): JSX.Element {
  const { id, value, describedBy, testId, crontab, onChange, onCrontab } = props;
  const repeat = typedText(value);
  const mode = crontab ? 'cron' : repeat ? 'interval' : 'none';
  return (
    <div className="vgd-schedule">
      <select
        id={id}
        value={mode}
        aria-describedby={describedBy}
        data-testid={`${testId}-mode`}
        onChange={event => {
          const next = event.target.value;
          onCrontab(next === 'cron' ? EVERY_MORNING : '', next === 'interval' ? '1' : '');
        }}
      >
        <option value="none">none</option>
        <option value="interval">interval</option>
        <option value="cron">at specific times</option>
      </select>
      {mode === 'interval' ? (
        <IntervalInput
          value={repeat}
          label="Interval"
          testId={testId}
          onChange={seconds => {
            onChange(String(seconds));
          }}
        />
      ) : null}
      {mode === 'cron' ? (
        <CrontabInput
          id={id}
          value={crontab}
          testId={`${testId}-crontab`}
          onChange={text => {
            onCrontab(text || ' ', '');
          }}
        />
      ) : null}
    </div>
  );
}
