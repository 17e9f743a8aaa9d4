/** Text, number and choice rows that each edit one field of the job form. */

import type { JSX } from 'react';
import { ChoiceRow, TextRow } from '../../../../canvas/form/rows.js';
import { amountOf } from '../../../deployments/lab/api.js';
import { useField, usePlan } from './plan.js';

interface FieldProps {
  readonly path: string;
  readonly title: string;
  readonly description?: string;
}

export function Text(props: FieldProps): JSX.Element {
  const { set } = usePlan();
  return (
    <TextRow
      {...props}
      {...useField(props.path)}
      onChange={text => {
        set(props.path, text);
      }}
    />
  );
}

/** @param props.none The value to send for an empty field; if absent, the field is required. */
export function Amount(props: FieldProps & { readonly none?: null }): JSX.Element {
  const { set } = usePlan();
  return (
    <TextRow
      {...props}
      {...useField(props.path)}
      type="number"
      onChange={text => {
        set(props.path, text === '' && props.none === null ? null : amountOf(text));
      }}
    />
  );
}

export function Choice(
  props: FieldProps & { readonly choices: readonly (readonly [string, string])[] }
): JSX.Element {
  const { set } = usePlan();
  return (
    <ChoiceRow
      {...props}
      {...useField(props.path)}
      onChange={value => {
        set(props.path, value);
      }}
    />
  );
}
