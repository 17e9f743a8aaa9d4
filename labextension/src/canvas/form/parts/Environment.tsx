/** The Environment tab of a tab's or group's form: variables that the nodes inside can read. */

import type { JSX } from 'react';
import { EnvInput } from '../EnvInput.js';
import type { PartProps } from '../form.js';

export function Environment({ values, onChange }: PartProps): JSX.Element {
  return (
    <div className="vgd-field">
      <p className="vgd-description">
        Nodes inside can read these variables as ${'{NAME}'} in any text field, as a value of type
        “env”, or with <code>env.get("NAME")</code> in code.
      </p>
      <EnvInput
        id="vgd-environment"
        title="Environment"
        testId="field-env"
        describedBy={undefined}
        value={values['env'] ?? []}
        onChange={env => {
          onChange({ env });
        }}
      />
    </div>
  );
}
