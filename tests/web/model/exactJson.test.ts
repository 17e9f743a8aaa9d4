import { expect, test } from 'vitest';
import {
  parseExact,
  parseWithoutRounding,
  stringifyExact
} from '../../../labextension/src/model/exactJson.js';

test.each([
  ['9007199254740991', 9007199254740991],
  ['9007199254740993', 9007199254740993n],
  ['{"a":[{"b":-18446744073709551617}]}', { a: [{ b: -18446744073709551617n }] }],
  ['[0.30000000000000004,1e+30]', [0.30000000000000004, 1e30]],
  ['"9007199254740993"', '9007199254740993'],
  ['["\\"9007199254740993\\\\",9007199254740993]', ['"9007199254740993\\', 9007199254740993n]]
])('%s is read and written exactly', (text, value) => {
  expect(parseExact(text)).toEqual(value);
  expect(stringifyExact(value)).toBe(text);
});

test.each(['009007199254740993', '{9007199254740993:1}'])('%s is not JSON', text => {
  expect(() => parseExact(text)).toThrow(SyntaxError);
});

test('typed JSON refuses only the integers that would change', () => {
  expect(() => parseWithoutRounding('{"id": 9007199254740993}')).toThrow('would lose digits');
  expect(parseWithoutRounding('["9007199254740993", 10000000000000000]')).toEqual([
    '9007199254740993',
    1e16
  ]);
});
