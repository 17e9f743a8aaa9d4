/** The form fields for a rollout strategy. */

import type { JSX } from 'react';
import {
  ASPECTS,
  checkRollout,
  splits,
  STRATEGIES,
  type RolloutDraft,
  type Strategy
} from '../model/rollout.js';
import { CheckRow, ChoiceRow, TextRow } from '../../../canvas/form/rows.js';

export function RolloutFields(props: {
  readonly value: RolloutDraft;
  readonly strategies: readonly Strategy[];
  readonly onChange: (value: RolloutDraft) => void;
}): JSX.Element {
  const { value, onChange } = props;
  const [, about, minutes] = STRATEGIES[value.strategy];
  return (
    <>
      <ChoiceRow
        title="Rollout"
        testId="rollout-strategy"
        value={value.strategy}
        choices={props.strategies.map(id => [id, STRATEGIES[id][0]])}
        description={about}
        onChange={strategy => {
          onChange({ ...value, strategy: strategy as Strategy });
        }}
      />
      {minutes ? (
        <TextRow
          title="Duration (minutes)"
          testId="rollout-minutes"
          type="number"
          value={value.minutes}
          description={`How long to compare the two revisions. Default: ${minutes}.`}
          finding={checkRollout(value)}
          onChange={text => {
            onChange({ ...value, minutes: text });
          }}
        />
      ) : null}
      {splits(value.strategy) ? (
        <TextRow
          title="Split by"
          testId="rollout-key"
          value={value.key}
          description="Messages with the same value for this property, such as topic, go to the same revision, in order. Default: the partition key below."
          onChange={key => {
            onChange({ ...value, key });
          }}
        />
      ) : null}
      {(minutes ? ASPECTS : []).map(([aspect, title]) => (
        <CheckRow
          key={aspect}
          title={title}
          testId={`rollout-accept-${aspect}`}
          checked={value.accept.includes(aspect)}
          onChange={checked => {
            const others = value.accept.filter(each => each !== aspect);
            onChange({ ...value, accept: checked ? [...others, aspect] : others });
          }}
        />
      ))}
    </>
  );
}
