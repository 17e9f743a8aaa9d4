/** The Properties tab of a subflow definition: its name, category and color. */

import type { JSX } from 'react';
import { textOf } from '../../../model/entry.js';
import type { FormPart, PartProps } from '../form.js';
import { TextRow } from '../rows.js';

function Subflow({ values, onChange }: PartProps): JSX.Element {
  return (
    <>
      <TextRow
        title="Name"
        testId="field-name"
        value={textOf(values['name'])}
        onChange={name => {
          onChange({ name });
        }}
      />
      <TextRow
        title="Palette category"
        testId="field-category"
        value={textOf(values['category'])}
        description="Default: subflows."
        onChange={category => {
          onChange({ category });
        }}
      />
      <TextRow
        title="Color"
        testId="field-color"
        type="color"
        value={textOf(values['color']) || '#dddddd'}
        onChange={color => {
          onChange({ color });
        }}
      />
    </>
  );
}

export const subflowPart: FormPart = {
  id: 'properties',
  title: 'Properties',
  Body: Subflow,
  check: () => new Map()
};
