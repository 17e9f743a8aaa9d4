/** The Inputs tab of a subflow: the variables that instances set, and their controls. */

import { useState, type JSX } from 'react';
import { isObject, type Json, type JsonObject } from '../../../model/entry.js';
import { variablesOf, writeUi, type VariableUi, type Widget } from '../../../model/environment.js';
import { useEditor } from '../../context.js';
import { Icon } from '../../icons.js';
import { EnvRow } from '../EnvInput.js';
import type { PartProps } from '../form.js';
import { ChoiceRow, TextRow } from '../rows.js';

const WIDGETS: readonly (readonly [Widget, string])[] = [
  ['input', 'text input'],
  ['select', 'dropdown'],
  ['checkbox', 'checkbox'],
  ['spinner', 'number input'],
  ['cred', 'secret'],
  ['conf-types', 'config node'],
  ['none', 'heading'],
  ['hide', 'hidden']
];

export function SubflowInputs({ values, onChange }: PartProps): JSX.Element {
  const rows = (Array.isArray(values['env']) ? values['env'] : []).filter(isObject) as JsonObject[];
  const write = (env: readonly Json[]): void => {
    onChange({ env });
  };
  return (
    <div className="vgd-list vgd-env" role="group" aria-label="Inputs" data-testid="field-env">
      <p className="vgd-description">
        These inputs appear in the settings of each subflow instance. Nodes inside the subflow read
        them as environment variables.
      </p>
      {rows.map((row, index) => (
        <fieldset key={index}>
          <EnvRow
            row={row}
            testId={`field-env-${index}`}
            taken={rows.some((other, at) => at < index && other['name'] === row['name'])}
            onChange={change => {
              write(rows.toSpliced(index, 1, { ...row, ...change }));
            }}
            onRemove={() => {
              write(rows.toSpliced(index, 1));
            }}
          />
          <InputUi
            row={row}
            testId={`field-env-${index}-ui`}
            onChange={changed => {
              write(rows.toSpliced(index, 1, changed));
            }}
          />
        </fieldset>
      ))}
      <button
        type="button"
        className="vgd-button vgd-add"
        data-testid="field-env-add"
        onClick={() => {
          write([...rows, { name: '', value: '', type: 'str' }]);
        }}
      >
        <Icon name="plus" size={12} /> Add
      </button>
    </div>
  );
}

/** How instances edit one value: the kind of input, its label, its choices or limits. */
function InputUi(props: {
  readonly row: JsonObject;
  readonly testId: string;
  readonly onChange: (row: JsonObject) => void;
}): JSX.Element | null {
  const { row, testId, onChange } = props;
  const { palette } = useEditor();
  const [variable] = variablesOf({ id: '', type: 'subflow', env: [row] });
  const ui = variable?.ui;
  if (!variable || !ui) return null;
  const set = (change: Partial<VariableUi>, more: JsonObject = {}): void => {
    onChange({ ...row, ...more, ui: writeUi({ ...ui, ...change }, variable.name) });
  };
  const configs = [...palette.values()].filter(type => type.config);
  return (
    <div className="vgd-input-ui">
      <ChoiceRow
        title="Input type"
        testId={`${testId}-widget`}
        value={ui.widget}
        choices={WIDGETS}
        onChange={value => {
          const widget = value as Widget;
          const type = { cred: 'cred', checkbox: 'bool', spinner: 'num' }[value];
          set({ widget }, type ? { type, value: widget === 'checkbox' ? 'false' : '' } : {});
        }}
      />
      {ui.widget === 'hide' ? null : (
        <TextRow
          title="Label"
          testId={`${testId}-label`}
          value={ui.label}
          onChange={label => {
            set({ label });
          }}
        />
      )}
      {ui.widget === 'conf-types' ? (
        <ChoiceRow
          title="Type"
          testId={`${testId}-type`}
          value={variable.type}
          choices={[['', ''], ...configs.map(type => [type.type, type.label] as const)]}
          onChange={type => {
            set({}, { type, value: '' });
          }}
        />
      ) : null}
      {ui.widget === 'select' ? <Options ui={ui} testId={testId} onChange={set} /> : null}
      {ui.widget === 'spinner' ? (
        <div className="vgd-pair">
          {(['minimum', 'maximum'] as const).map(limit => (
            <TextRow
              key={limit}
              title={limit === 'minimum' ? 'Minimum' : 'Maximum'}
              type="number"
              testId={`${testId}-${limit}`}
              value={String(ui[limit] ?? '')}
              onChange={text => {
                set({ [limit]: text === '' ? null : Number(text) });
              }}
            />
          ))}
        </div>
      ) : null}
    </div>
  );
}

function Options(props: {
  readonly ui: VariableUi;
  readonly testId: string;
  readonly onChange: (change: Partial<VariableUi>) => void;
}): JSX.Element {
  const { ui, testId, onChange } = props;
  // keep the raw text, because an unfinished line is not an option yet
  const [text, setText] = useState(() =>
    ui.options
      .map(({ value, label }) => (value === label ? value : `${value}: ${label}`))
      .join('\n')
  );
  return (
    <div className="vgd-field">
      <label htmlFor={`${testId}-options`}>Options, one per line</label>
      <textarea
        id={`${testId}-options`}
        placeholder={'value\nvalue: label'}
        rows={4}
        value={text}
        data-testid={`${testId}-options`}
        onChange={event => {
          setText(event.target.value);
          onChange({ options: readOptions(event.target.value) });
        }}
      />
    </div>
  );
}

function readOptions(text: string): VariableUi['options'] {
  return text
    .split('\n')
    .map(line => line.trim())
    .filter(Boolean)
    .map(line => {
      const [value = '', ...label] = line.split(/:\s+/);
      return { value, label: label.join(': ') || value };
    });
}
