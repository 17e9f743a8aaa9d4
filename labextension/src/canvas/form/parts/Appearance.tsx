/** The Appearance tab of a form: label visibility, icon and port labels. */

import type { JSX } from 'react';
import { textOf, type Entry, type Json } from '../../../model/entry.js';
import { countInputs, countOutputs, outputLabel } from '../../../model/palette.js';
import { useEditor } from '../../context.js';
import { Icon } from '../../icons.js';
import { iconField, PICKABLE } from '../../nodeIcon.js';
import { useForm, type PartProps } from '../form.js';
import { CheckRow, TextRow } from '../rows.js';

export function Appearance({ values, onChange }: PartProps): JSX.Element {
  const { entry } = useForm();
  const { palette } = useEditor();
  const type = palette.get(entry.type);
  const shown = { ...entry, ...values } as Entry;
  const icon = textOf(values['icon']);
  const outputs = countOutputs(shown, type);
  const inputs = countInputs(type);
  return (
    <>
      <CheckRow
        title="Show label"
        testId="field-l"
        checked={values['l'] !== false}
        onChange={checked => {
          onChange({ l: checked ? undefined : false });
        }}
      />
      <div className="vgd-field">
        <span className="vgd-field-label">Icon</span>
        <div className="vgd-icons" role="group" aria-label="Icon">
          <button
            type="button"
            title="Default"
            aria-label="Default"
            aria-pressed={icon === ''}
            data-testid="icon-default"
            onClick={() => {
              onChange({ icon: undefined });
            }}
          >
            <Icon name={type?.icon ?? 'unknown'} size={16} />
          </button>
          {PICKABLE.map(name => (
            <button
              key={name}
              type="button"
              title={name}
              aria-label={name}
              aria-pressed={icon === iconField(name)}
              data-testid={`icon-${name}`}
              onClick={() => {
                onChange({ icon: iconField(name) });
              }}
            >
              <Icon name={name} size={16} />
            </button>
          ))}
        </div>
      </div>
      {inputs > 0 ? (
        <Labels
          field="inputLabels"
          title="Input label"
          hints={Array.from({ length: inputs }, () => 'input')}
          values={values['inputLabels']}
          onChange={onChange}
        />
      ) : null}
      <Labels
        field="outputLabels"
        title="Output label"
        hints={Array.from({ length: outputs }, (_, port) =>
          outputLabel({ ...shown, outputLabels: [] }, type, port)
        )}
        values={values['outputLabels']}
        onChange={onChange}
      />
    </>
  );
}

function Labels(props: {
  readonly field: string;
  readonly title: string;
  readonly hints: readonly string[];
  readonly values: Json | undefined;
  readonly onChange: PartProps['onChange'];
}): JSX.Element {
  const { field, title, hints, onChange } = props;
  const values: readonly Json[] = Array.isArray(props.values) ? props.values : [];
  return (
    <>
      {hints.map((hint, port) => (
        <TextRow
          key={port}
          title={hints.length > 1 ? `${title} ${port + 1}` : title}
          testId={`${field}-${port}`}
          value={textOf(values[port])}
          description={textOf(values[port]) ? '' : hint}
          onChange={text => {
            const next = hints.map((_, at) => (at === port ? text : textOf(values[at])));
            onChange({ [field]: next.every(item => item === '') ? undefined : next });
          }}
        />
      ))}
    </>
  );
}
