/** Asks whether a job is safe to repeat when the server stops during a run. */

import type { JSX } from 'react';
import { ChoiceRow } from '../../../canvas/form/rows.js';

export function InterruptRow(props: {
  /** The job's `on_interrupt`; empty for the default. */
  readonly value: string;
  readonly testId: string;
  readonly onChange: (value: string) => void;
}): JSX.Element {
  return (
    <ChoiceRow
      {...props}
      title="If the server stops during a run"
      value={props.value || 'rerun'}
      choices={[
        ['rerun', 'Run it again'],
        ['fail', 'Fail it (unsafe to repeat)']
      ]}
      description="Running again repeats side effects, such as appending rows or sending email."
    />
  );
}
