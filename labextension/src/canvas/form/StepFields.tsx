/** The collapsed section of a node's form for waiting for all inputs, and for retries. */

import { useState, type JSX } from 'react';
import { stepFields, stepSettingsIn, withStepSettings } from '../../model/stepSettings.js';
import { Fields } from './Fields.js';
import type { PartProps } from './form.js';

export function StepFields(props: PartProps & { readonly canRetry?: boolean }): JSX.Element {
  const { values, findings, onChange } = props;
  const settings = stepSettingsIn(values['vgd']);
  // The delay is not stored without retries, but must outlast typing another number of them.
  const [lastDelay, setLastDelay] = useState(settings['retryDelay']);
  return (
    <Fields
      fields={stepFields(settings, props.canRetry)}
      values={settings}
      findings={findings}
      path="vgd."
      onChange={change => {
        const next = { retryDelay: lastDelay, ...settings, ...change };
        setLastDelay(next.retryDelay);
        onChange({ vgd: withStepSettings(values['vgd'], next) });
      }}
    />
  );
}
