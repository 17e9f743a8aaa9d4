import { expect, it } from 'vitest';
import { copies } from '../../../labextension/src/model/copy.js';

it('gives the copy of an agent the tools that are copied with it, and those of other tabs', () => {
  const far = { id: 'far', type: 'tool', z: 'other' };
  const [agent, tool] = copies(
    [
      { id: 'agent', type: 'agent', z: 'tab', tools: ['near', 'far', 'gone'] },
      { id: 'near', type: 'tool', z: 'tab' }
    ],
    'tab',
    { x: 0, y: 0 },
    new Map([[far.id, far]])
  );
  expect(agent?.['tools']).toEqual([tool?.id, 'far']);
});
