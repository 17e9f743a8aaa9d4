import { expect, it } from 'vitest';
import { violations } from '../../../labextension/imports.mjs';

const importing = path => `import type { Name } from '${path}.js';`;

it.each([
  ['the layers are', { 'model/a.ts': importing('../canvas/b') }],
  ['the layers are', { 'features/x/canvas/a.ts': "await import('../../../lab/b.js');" }],
  ['is in no layer', { 'features/x/a.ts': '' }],
  ['the core imports no feature', { 'lab/a.ts': importing('../features/x/lab/api') }],
  ['only entry points', { 'canvas/a.tsx': importing('../generated/canvas') }],
  ['only the api.ts', { 'features/x/lab/a.ts': importing('../../y/lab/b') }],
  [
    'Import cycle: model/a > model/b > model/a',
    { 'model/a.ts': importing('./b'), 'model/b.ts': importing('./a') }
  ],
  [
    'Cycle of features: x > y > x',
    {
      'features/x/lab/a.ts': importing('../../y/lab/api'),
      'features/y/lab/a.ts': importing('../../x/lab/api')
    }
  ]
])('reports "%s"', (text, sources) => {
  expect(violations(sources)).toEqual([expect.stringContaining(text)]);
});
