/** The Placement section of the form of a tab, group or node (`vgd.placement`). */

import { useMemo, type JSX } from 'react';
import { isPlaced, isTab, labelOf, tabOf, textOf, type Entry } from '../../../model/entry.js';
import { isGroup } from '../../../model/groups.js';
import { checkPlacement, placementIn, replaced, withPlacement } from '../model/placement.js';
import { useEditor, useSnapshot } from '../../../canvas/context.js';
import { useForm, type PartProps } from '../../../canvas/form/form.js';
import { PlacementFields } from './PlacementFields.js';
import { ChoiceRow } from '../../../canvas/form/rows.js';
import type { Slots } from '../../../canvas/slots.js';

function Placement({ values, onChange }: PartProps): JSX.Element {
  const placement = placementIn(values['vgd']);
  const others = useOthers();
  const set = (next: typeof placement): void => {
    onChange({ vgd: withPlacement(values['vgd'], next) });
  };
  return (
    <>
      <p className="vgd-description vgd-form-intro">
        Applies when the flow is deployed. Empty fields are inherited from the group, tab, or
        deployment.
      </p>
      <PlacementFields value={placement} onChange={set}>
        {(['near', 'apart'] as const).map(field => {
          const chosen = textOf(placement[field]);
          const gone = chosen !== '' && !others.some(([id]) => id === chosen);
          return (
            <ChoiceRow
              key={field}
              title={field === 'near' ? 'Same worker as' : 'Different worker from'}
              testId={`placement-${field}`}
              value={chosen}
              choices={[
                ['', 'none'],
                ...others,
                ...(gone ? [[chosen, `${chosen} (deleted)`] as const] : [])
              ]}
              finding={
                gone
                  ? 'The selection is no longer in the flow, so this setting is ignored.'
                  : undefined
              }
              onChange={id => {
                set(replaced(placement, { [field]: id }));
              }}
            />
          );
        })}
      </PlacementFields>
    </>
  );
}

/** The ids and labels of the other tabs, groups and nodes. */
function useOthers(): readonly (readonly [string, string])[] {
  const { store, palette } = useEditor();
  const { entry } = useForm();
  const { entries } = useSnapshot(store);
  return useMemo(() => {
    const named = (kind: string, candidates: readonly Entry[]): (readonly [string, string])[] =>
      candidates
        .filter(({ id }) => id !== entry.id)
        .map(each => [each.id, `${kind} ${labelOf(each, palette.get(each.type)?.label)}`]);
    return [
      ...named('tab', entries.filter(isTab)),
      ...named('group', entries.filter(isGroup)),
      ...named('node', entries.filter(isPlaced))
    ];
  }, [entries, entry.id, palette]);
}

export const placementPart: Slots['formParts'][number] = {
  id: 'placement',
  title: 'Placement',
  Body: Placement,
  // A subflow instance runs as a unit, so its inner nodes have no placement.
  appliesTo: (entry, { byId }) => byId.get(tabOf(entry))?.type !== 'subflow',
  check: values => checkPlacement(placementIn(values['vgd']))
};
