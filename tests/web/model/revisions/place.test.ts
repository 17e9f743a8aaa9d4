import { expect, test } from 'vitest';
import type { Json } from '../../../../labextension/src/model/entry.js';
import { changedPath } from '../../../../labextension/src/model/revisions/changedPath.js';

const rule = (v: string, t = 'gt'): Json => ({ t, v, vt: 'num' });

test.each<[string, Json | undefined, Json | undefined, [string, unknown, unknown]]>([
  ['one value in a list', [rule('1'), rule('40')], [rule('1'), rule('50')], ['[1].v', '40', '50']],
  ['two values of a rule', [rule('40')], [rule('50', 'lt')], ['[0]', rule('40'), rule('50', 'lt')]],
  ['a longer list', ['a'], ['a', 'b'], ['', ['a'], ['a', 'b']]],
  ['another kind of value', ['a'], { 0: 'b' }, ['', ['a'], { 0: 'b' }]],
  ['plain values', 'a', 'b', ['', 'a', 'b']],
  ['a value that was not there', undefined, 'b', ['', undefined, 'b']]
])('%s', (_name, one, other, [path, first, second]) => {
  expect(changedPath(one, other)).toEqual({ path, one: first, other: second });
});
