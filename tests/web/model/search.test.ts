/** Searches the real node types, with the keywords that their classes declare. */

/// <reference types="node" />

import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

import { parsePalette } from '../../../labextension/src/model/palette.js';
import { ranked } from '../../../labextension/src/model/ranking.js';

const DESCRIBE = `import json
from vgd_kernel.model import installed
from vgd_kernel.model.catalog.palette import palette
print(json.dumps(palette(installed())))`;

const PALETTE = parsePalette(
  JSON.parse(execFileSync('.venv/bin/python', ['-c', DESCRIBE], { maxBuffer: 1e8 }).toString())
);

it.each([
  ['csv', 'read table'],
  ['Excel', 'read table'],
  ['exce', 'read table'],
  ['csv writer', 'write table'],
  ['openai', 'chat'],
  ['email', 'send email'],
  ['e-mail', 'send email'],
  ['slack', 'notify'],
  ['teams', 'notify'],
  ['loop', 'split'],
  ['sticky note', 'comment'],
  ['sticky no', 'comment'],
  ['sandbox', 'sandbox'],
  ['row filter', 'filter rows'],
  ['groupby', 'group rows'],
  ['joiner', 'join tables'],
  ['missing value', 'clean table'],
  ['remove duplicates', 'unique rows'],
  ['edit fields', 'change'],
  ['webhook', 'http in'],
  ['postgres', 'sql'],
  ['schedule', 'inject']
])('finds "%s" as %s', (search, type) => {
  expect(ranked(PALETTE, search)[0]?.type).toBe(type);
});

it('still finds the type that has the name', () => {
  expect(ranked(PALETTE, 'csv')[1]?.type).toBe('csv');
});

it('colors sources, transforms and outputs of tables differently', () => {
  const colors = (...types: string[]) => new Set(types.map(type => PALETTE.get(type)?.color)).size;
  expect(colors('read table', 'filter rows', 'write table')).toBe(3);
  expect(colors('plot', 'report', 'write table')).toBe(1);
});
