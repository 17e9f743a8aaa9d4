/** An editor for environment variables, as rows of name, type and value. */

import type { JSX } from 'react';
import { isObject, textOf, type JsonObject } from '../../model/entry.js';
import { VARIABLE_TYPES } from '../../model/environment.js';
import { Icon } from '../icons.js';
import { SecretInput } from './SecretInput.js';
import type { InputProps } from './inputs.js';
import { TypedInput } from './TypedInput.js';

export function EnvInput({ id, value, title, testId, onChange }: InputProps): JSX.Element {
  const rows = (Array.isArray(value) ? value : []).filter(isObject) as JsonObject[];
  const replace = (index: number, change: JsonObject): void => {
    onChange(rows.toSpliced(index, 1, { ...rows[index], ...change }));
  };
  return (
    <div className="vgd-list vgd-env" id={id} role="group" aria-label={title} data-testid={testId}>
      {rows.map((row, index) => (
        <EnvRow
          key={index}
          row={row}
          testId={`${testId}-${index}`}
          taken={rows.some((other, at) => at < index && other['name'] === row['name'])}
          onChange={change => {
            replace(index, change);
          }}
          onRemove={() => {
            onChange(rows.toSpliced(index, 1));
          }}
        />
      ))}
      <button
        type="button"
        className="vgd-button vgd-add"
        data-testid={`${testId}-add`}
        onClick={() => {
          onChange([...rows, { name: '', value: '', type: 'str' }]);
        }}
      >
        <Icon name="plus" size={12} /> Add
      </button>
    </div>
  );
}

interface EnvRowProps {
  readonly row: JsonObject;
  readonly testId: string;
  /** A row above has the same name. */
  readonly taken: boolean;
  readonly onChange: (change: JsonObject) => void;
  readonly onRemove: () => void;
}

export function EnvRow({ row, testId, taken, onChange, onRemove }: EnvRowProps): JSX.Element {
  const name = textOf(row['name']);
  const type = textOf(row['type']) || 'str';
  return (
    <div className="vgd-env-row" data-testid={testId}>
      <div className="vgd-pair">
        <input
          type="text"
          className="vgd-mono"
          placeholder="NAME"
          aria-label="Variable name"
          data-testid={`${testId}-name`}
          value={name}
          onChange={event => {
            onChange({ name: event.target.value });
          }}
        />
        <button
          type="button"
          className="vgd-tool"
          aria-label={`Remove ${name || 'variable'}`}
          onClick={onRemove}
        >
          <Icon name="close" size={12} />
        </button>
      </div>
      {type === 'cred' ? (
        <div className="vgd-typed" data-type="cred">
          <TypeSelect testId={testId} onChange={onChange} />
          <SecretInput name={name} title={name || 'Secret'} testId={`${testId}-value`} />
        </div>
      ) : (
        <TypedInput
          id={`${testId}-value`}
          title={name || 'Variable'}
          testId={`${testId}-value`}
          describedBy={undefined}
          value={row['value'] ?? ''}
          type={type}
          types={[...VARIABLE_TYPES, 'cred']}
          labels={{}}
          onChange={value => {
            onChange({ type, value });
          }}
          onType={(next, value) => {
            onChange({ type: next, value: next === 'cred' ? '' : value });
          }}
        />
      )}
      {taken ? <p className="vgd-finding">This name is already in use.</p> : null}
    </div>
  );
}

function TypeSelect(props: {
  readonly testId: string;
  readonly onChange: (change: JsonObject) => void;
}): JSX.Element {
  return (
    <select
      aria-label="Type"
      data-testid={`${props.testId}-value-type`}
      value="cred"
      onChange={event => {
        props.onChange({ type: event.target.value, value: '' });
      }}
    >
      <option value="cred">secret</option>
      <option value="str">text</option>
    </select>
  );
}
