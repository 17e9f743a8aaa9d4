/** An input that selects link nodes from any tab. */

import type { JSX } from 'react';
import { labelOf, tabOf } from '../../model/entry.js';
import { referencedType, listedName } from '../../model/palette.js';
import { useEditor, useSnapshot } from '../context.js';
import { useForm } from './form.js';
import type { InputProps } from './inputs.js';
import { NodeChecks } from './NodeChecks.js';

export function LinksInput(
  props: InputProps & { readonly types: readonly string[]; readonly single: boolean }
): JSX.Element {
  const { id, value, title, single, testId, onChange } = props;
  const { entry: own } = useForm();
  const { store, palette } = useEditor();
  const { entries, byId } = useSnapshot(store);
  const types = props.types.map(type => referencedType(palette, own.type, type));
  return (
    <div className="vgd-nodes" role="group" aria-label={title} data-testid={testId}>
      <NodeChecks
        {...{ id, title, testId, single, onChange }}
        others={entries.filter(
          entry => types.includes(listedName(palette, entry.type)) && entry.id !== own.id
        )}
        chosen={Array.isArray(value) ? value.filter(item => typeof item === 'string') : []}
        detailOf={entry => {
          const tab = byId.get(tabOf(entry));
          return tab ? labelOf(tab) : '';
        }}
        none={`There are no ${types.join(' or ')} nodes yet.`}
      />
    </div>
  );
}
