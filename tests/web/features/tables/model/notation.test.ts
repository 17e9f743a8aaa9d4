import { expect, test } from 'vitest';
import { plainValue } from '../../../../../labextension/src/features/tables/model/notation.js';

test.each([
  ['01/02/2022', 'day', '2022-02-01'],
  ['01/02/2022', 'month', '2022-01-02'],
  ['1.2.22 8:30', 'day', '2022-02-01 08:30'],
  ['1-2-69', 'day', '1969-02-01'],
  ['2022-02-01', 'day', '2022-02-01'],
  ['01/02/2022', '', '01/02/2022'],
  ['1.234,5', ',', '1234.5'],
  ['-0,125', ',', '-0.125'],
  ['1,500', ',', '1,500'],
  ['1,5', '.', '1,5']
])('%s in a file with the notation "%s" is %s', (text, notation, plain) => {
  expect(plainValue(text, notation)).toBe(plain);
});
