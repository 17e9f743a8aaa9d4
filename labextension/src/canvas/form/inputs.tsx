/** Basic form inputs: text, number, checkbox and dropdown. */

import { useState, type JSX } from 'react';
import { typedText, type Json } from '../../model/entry.js';
import type { Choice, Field } from '../../model/schema.js';

export interface InputProps {
  readonly id: string;
  readonly value: Json;
  readonly describedBy: string | undefined;
  readonly testId: string;
  /** The label, for controls of more than one part. */
  readonly title: string;
  readonly onChange: (value: Json) => void;
}

export function TextInput(props: InputProps & { readonly placeholder?: string }): JSX.Element {
  const { id, value, describedBy, testId, placeholder, onChange } = props;
  return (
    <input
      id={id}
      type="text"
      value={typedText(value)}
      placeholder={placeholder}
      spellCheck={false}
      aria-describedby={describedBy}
      data-testid={testId}
      onChange={event => {
        onChange(event.target.value);
      }}
    />
  );
}

/** Preserves partial input such as "1e" or "-", and reports the value as a number. */
export function NumberInput(
  props: InputProps & { field: Field & { kind: 'number' } }
): JSX.Element {
  const { id, value, describedBy, testId, field, onChange } = props;
  const [typed, setTyped] = useState<string | null>(null);
  const shown = typed !== null && Number(typed) === Number(value) ? typed : typedText(value);
  return (
    <input
      id={id}
      type="number"
      value={shown}
      min={field.minimum ?? undefined}
      max={field.maximum ?? undefined}
      step={field.integer ? 1 : 'any'}
      aria-describedby={describedBy}
      data-testid={testId}
      onChange={event => {
        const text = event.target.value;
        setTyped(text);
        onChange(text === '' ? (field.nullable ? null : '') : Number(text));
      }}
    />
  );
}

export function CheckInput({ id, value, describedBy, testId, onChange }: InputProps): JSX.Element {
  return (
    <input
      id={id}
      type="checkbox"
      className="vgd-check"
      checked={value === true || value === 'true'}
      aria-describedby={describedBy}
      data-testid={testId}
      onChange={event => {
        onChange(event.target.checked);
      }}
    />
  );
}

export function SelectInput(
  props: InputProps & { readonly choices: readonly Choice[]; readonly open: boolean }
): JSX.Element {
  const { id, value, describedBy, testId, choices, open, onChange } = props;
  const at = choices.findIndex(choice =>
    open ? typedText(choice.value) === typedText(value) : choice.value === value
  );
  return (
    <select
      id={id}
      value={at}
      aria-describedby={describedBy}
      data-testid={testId}
      onChange={event => {
        onChange(choices[Number(event.target.value)]?.value ?? null);
      }}
    >
      {at < 0 ? <option value={-1}>{typedText(value) || '(select)'}</option> : null}
      {choices.map((choice, index) => (
        <option key={index} value={index}>
          {choice.label}
        </option>
      ))}
    </select>
  );
}
