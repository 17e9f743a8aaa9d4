import { expect, it } from 'vitest';
import { parsePalette } from '../../../labextension/src/model/palette.js';
import { nodeLines } from '../../../labextension/src/model/summaries.js';
import shared from '../fixtures/summaries.json';

it('a table step says what it does in a second line, as in Python', () => {
  const palette = parsePalette(Object.values(shared.types));
  const lines = shared.cases.map(({ entry }) => {
    const { heading, summary } = nodeLines(entry, palette.get(entry.type));
    return [heading, summary];
  });
  expect(lines).toEqual(shared.cases.map(each => each.lines));
});
