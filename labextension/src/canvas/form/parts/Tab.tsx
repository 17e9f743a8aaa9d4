/** The Properties tab of a flow tab's form: its name. */

import type { JSX } from 'react';
import { textOf } from '../../../model/entry.js';
import type { FormPart, PartProps } from '../form.js';
import { TextRow } from '../rows.js';

function Tab({ values, onChange }: PartProps): JSX.Element {
  return (
    <TextRow
      title="Name"
      testId="field-label"
      value={textOf(values['label'])}
      onChange={label => {
        onChange({ label });
      }}
    />
  );
}

export const tabPart: FormPart = {
  id: 'properties',
  title: 'Properties',
  Body: Tab,
  check: () => new Map()
};
