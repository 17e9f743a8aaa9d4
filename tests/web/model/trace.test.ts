import { expect, test } from 'vitest';
import { traceSteps } from '../../../labextension/src/model/trace.js';

const span = (id: string, parent: string, start: number) => ({ id, parent, start, duration_s: 1 });

test('each step is followed by what came of it, also when a clock is behind', () => {
  const way = traceSteps([
    span('far', 'wire', 40),
    span('farther', 'far', 43),
    span('source', 'a caller', 100),
    span('wire', 'source', 101),
    span('near', 'source', 105)
  ]);
  expect(way.map(({ id, startS, waitS }) => [id, startS, waitS])).toEqual([
    ['source', 0, 0],
    ['wire', 1, 0],
    ['far', 1, 0],
    ['farther', 4, 2],
    ['near', 5, 4]
  ]);
});
