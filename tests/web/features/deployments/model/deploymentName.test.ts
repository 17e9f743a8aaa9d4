import { expect, test } from 'vitest';
import { deploymentOf } from '../../../../../labextension/src/features/deployments/model/deploymentName.js';

const renamed = { name: 'untitled', source: 'a/cities.flow.json' };

test.each([
  ['a/first.flow.json', [], 'first'],
  ['first.flow.json', [{ name: 'first', source: null }], 'first'],
  ['b/flows.json', [{ name: 'flows', source: 'a/flows.json' }], 'flows-2'],
  ['a/shop.flow.json', [{ name: 'shop', source: 'a/build.ipynb' }], 'shop'],
  ['b/shop.flow.json', [{ name: 'shop', source: 'a/build.ipynb' }], 'shop-2'],
  ['a/cities.flow.json', [renamed], 'untitled'],
  ['a/cities.flow.json', [{ ...renamed, name: 'untitled.staging' }, renamed], 'untitled'],
  ['a/cities.flow.json', [renamed, { ...renamed, name: 'cities' }], 'cities'],
  ['a/cities.flow.json', [renamed, { ...renamed, name: 'other' }], 'cities'],
  ['untitled.flow.json', [renamed], 'untitled-2'],
  ['untitled.flow.json', [renamed, { name: 'untitled-2', source: null }], 'untitled-3'],
  [
    'untitled.flow.json',
    [renamed, { name: 'untitled-2', source: 'untitled.flow.json' }],
    'untitled-2'
  ]
])('%s among %j is deployed as %s', (path, deployments, name) => {
  expect(deploymentOf(path, deployments)).toBe(name);
});
