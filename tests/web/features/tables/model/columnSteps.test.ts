import { describe, expect, it } from 'vitest';
import { columnChoices } from '../../../../../labextension/src/features/tables/model/columnSteps.js';
import type { StepChoice } from '../../../../../labextension/src/features/tables/model/steps.js';
import type { TableColumn } from '../../../../../labextension/src/model/nodeData.js';

const SHOP: TableColumn = { name: 'shop', type: 'object', kind: 'text' };
const TOWN: TableColumn = { ...SHOP, name: 'home town' };
const FLOOR: TableColumn = { name: 'floor', type: 'int64', kind: 'number' };
const UNITS: TableColumn = { ...FLOOR, name: 'units' };

/** A choice in the menu of the column "shop". */
function choice(id: string, ...selected: TableColumn[]): StepChoice | undefined {
  const tables = [{ id: 'n1', label: 'targets' }];
  return columnChoices(SHOP, [SHOP, TOWN, FLOOR, UNITS], { values: [], selected, tables })
    .flat()
    .find(each => each.id === id);
}

describe('the menu of a column', () => {
  it('groups by all selected columns, and sums only the others', () => {
    const group = choice('group', SHOP, FLOOR);
    expect(group?.label).toBe('Group by (2 columns)');
    const labels = group?.steps.map(step => step.label);
    expect(labels).toEqual(['Sum of units', 'Count rows', 'Other aggregation…']);
    expect(group?.steps[0]?.fields['by']).toEqual(['shop', 'floor']);
  });

  it('ignores a selection that lacks the column', () => {
    expect(choice('group', TOWN, FLOOR)).toEqual(choice('group'));
    expect(choice('unpivot', TOWN, FLOOR)?.steps[0]?.fields['rows']).toEqual(['shop']);
  });

  it('tidies the selected text columns in one step, and leaves numbers alone', () => {
    expect(choice('trim', SHOP, TOWN, FLOOR)?.steps[0]?.fields).toEqual({
      rules: [{ action: 'trim', columns: ['shop', 'home town'] }]
    });
    expect(choice('case', SHOP, TOWN, FLOOR)?.steps[0]?.fields).toEqual({
      column: 'shop',
      mode: 'expression',
      expression: 'lower(shop)',
      more: [{ column: 'home town', expression: 'lower(`home town`)' }]
    });
  });

  it('opens the form of a join on that column', () => {
    const fields = { keys: [{ column: 'shop', other: '' }] };
    expect(choice('join')?.steps).toMatchObject([
      { second: 'n1', fields, focus: 'keys.0.other' },
      { fields, focus: 'right' }
    ]);
  });
});
