import { expect, it } from 'vitest';
import {
  EMPTY_RULE,
  filterFormula,
  filterOf
} from '../../../../../labextension/src/features/tables/model/ruleFormulas.js';
import fixture from '../../../fixtures/rule-formulas.json';

const types: Record<string, string> = fixture.types;

it.each(fixture.cases)('writes rules as $formula, and reads them back', ({ formula, ...each }) => {
  const filter = {
    rules: each.rules.map(rule => ({ ...EMPTY_RULE, ...rule })),
    match: each.match ?? 'all'
  };
  expect(filterFormula(filter, column => types[column] ?? '')).toBe(formula);
  if (formula) expect(filterOf(formula)).toMatchObject(filter);
});

it.each(['', 'a > b', 'a + 1 > 5', '5 < a', 'a > 1 and b > 2 or c > 3', 'not a > 5', 'a == "x'])(
  'finds no rules in %j',
  formula => {
    expect(filterOf(formula)).toBeNull();
  }
);
