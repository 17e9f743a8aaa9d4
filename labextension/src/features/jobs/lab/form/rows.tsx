/** Rows that write one field of a job. */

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

/** @param props.none What an empty field means to the server; absent: it must not be empty. */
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
