/** A dropdown that selects, edits or creates a config node of one type. */

import type { JSX } from 'react';
import { configLabel, configsOf } from '../../model/configs.js';
import { textOf } from '../../model/entry.js';
import { referencedType } from '../../model/palette.js';
import { useEditor, useSnapshot } from '../context.js';
import { Icon } from '../icons.js';
import { useForm } from './form.js';
import type { InputProps } from './inputs.js';

const NEW = '\u0000new';

export function ConfigInput(props: InputProps & { readonly type: string }): JSX.Element {
  const { id, value, title, describedBy, testId, onChange } = props;
  const { store, palette } = useEditor();
  const { entry: owner, openForm } = useForm();
  const type = referencedType(palette, owner.type, props.type);
  const { entries, byId } = useSnapshot(store);
  const chosen = textOf(value);
  const known = configsOf(entries, palette, type);
  const open = (target: string): void => {
    openForm(type, target, onChange);
  };
  return (
    <div className="vgd-config">
      <select
        id={id}
        value={chosen}
        aria-describedby={describedBy}
        data-testid={testId}
        onChange={event => {
          if (event.target.value === NEW) open('');
          else onChange(event.target.value);
        }}
      >
        <option value="">none</option>
        {known.map(entry => (
          <option key={entry.id} value={entry.id}>
            {configLabel(entry, palette.get(type))}
          </option>
        ))}
        {chosen && !byId.has(chosen) ? (
          <option value={chosen}>{chosen} (not in this flow)</option>
        ) : null}
        {palette.has(type) ? <option value={NEW}>Add new {type}…</option> : null}
      </select>
      <button
        type="button"
        className="vgd-button vgd-square"
        title={chosen ? `Edit ${type}` : `Add new ${type}`}
        aria-label={`${chosen ? 'Edit' : 'Add'} ${title}`}
        data-testid={`${testId}-edit`}
        disabled={!palette.has(type)}
        onClick={() => {
          open(byId.has(chosen) ? chosen : '');
        }}
      >
        <Icon name={chosen ? 'pencil' : 'plus'} size={13} />
      </button>
    </div>
  );
}
