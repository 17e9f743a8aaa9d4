/** The Properties tab of a group's form: its name and style. */

import type { JSX } from 'react';
import { textOf, type Entry } from '../../../model/entry.js';
import {
  colored,
  colorOf,
  GROUP_COLORS,
  labelPlace,
  showsLabel,
  styleOf
} from '../../group/style.js';
import { useForm, type FormPart, type PartProps } from '../form.js';
import { CheckRow, ChoiceRow, TextRow } from '../rows.js';

const PLACES = [
  ['nw', 'top left'],
  ['n', 'top'],
  ['ne', 'top right'],
  ['sw', 'bottom left'],
  ['s', 'bottom'],
  ['se', 'bottom right']
] as const;

function Group({ values, onChange }: PartProps): JSX.Element {
  const { entry } = useForm();
  const group = { ...entry, ...values } as Entry;
  const style = (key: string, value: string | boolean): void => {
    onChange({ style: { ...styleOf(group), [key]: value } });
  };
  const color = colorOf(group);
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
      <div className="vgd-field">
        <span className="vgd-field-label">Color</span>
        <div className="vgd-swatches" role="group" aria-label="Color">
          {[{ name: 'Theme color', color: '' }, ...GROUP_COLORS].map(item => (
            <button
              key={item.name}
              type="button"
              title={item.name}
              aria-label={item.name}
              aria-pressed={item.color === color}
              style={{ background: item.color || 'transparent' }}
              onClick={() => {
                onChange(colored(group, item.color || null));
              }}
            />
          ))}
        </div>
      </div>
      <CheckRow
        title="Show name"
        testId="field-style-label"
        checked={showsLabel(group)}
        onChange={checked => {
          style('label', checked);
        }}
      />
      {showsLabel(group) ? (
        <ChoiceRow
          title="Name position"
          testId="field-style-position"
          value={labelPlace(group)}
          choices={PLACES}
          onChange={place => {
            style('label-position', place);
          }}
        />
      ) : null}
    </>
  );
}

export const groupPart: FormPart = {
  id: 'properties',
  title: 'Properties',
  Body: Group,
  check: () => new Map()
};
