import { expect, it } from 'vitest';
import { copies, type Origins } from '../../../labextension/src/model/copy.js';
import { secretsOwner, withSecrets } from '../../../labextension/src/model/secrets.js';

const NODE = {
  id: 'a',
  type: 'http request',
  vgd: { secrets: ['password'], secretsOf: 'a@file' }
};

it('finds secrets under the name that a flow file gives them, else under the id', () => {
  expect([secretsOwner(NODE), secretsOwner({ ...NODE, vgd: {} })]).toEqual(['a@file', 'a']);
  expect(withSecrets(NODE, ['user'])).toEqual({ secrets: ['user'], secretsOf: 'a@file' });
  expect(withSecrets(NODE, [])).toBeUndefined();
});

it('gives a copy secrets of its own', () => {
  const origins: Origins = new Map();
  const [copy] = copies([NODE], 't', { x: 0, y: 0 }, new Map(), origins);
  expect([...origins.values()]).toEqual(['a@file']);
  expect(copy?.['vgd']).toEqual({ secrets: ['password'] });
});
