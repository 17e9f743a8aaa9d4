/** Searches the real node types, with the keywords that their classes declare. */

/// <reference types="node" />

import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

import { isBatch } from '../../../labextension/src/features/jobs/model/batch.js';
import { parsePalette } from '../../../labextension/src/model/palette.js';
import { ranked, rankedAfterTable } from '../../../labextension/src/model/ranking.js';
import { searchedFields } from '../../../labextension/src/model/searchedFields.js';
import { tableStepFor } from '../../../labextension/src/model/tableStepFor.js';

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
  ['loop', 'for each'],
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

it.each([
  ['join', 'join tables', 'join'],
  ['sort', 'sort rows', 'sort'],
  ['split', 'dates and texts', 'split'],
  ['if', 'add column', 'switch'],
  ['split column', 'dates and texts', 'dates and texts'],
  ['Text to columns', 'dates and texts', 'dates and texts'],
  ['recode', 'clean table', 'clean table'],
  ['unpivot', 'pivot table', 'pivot table'],
  ['sql', 'sql', 'sql'],
  ['python', 'python', 'python'],
  ['chart', 'plot', 'plot']
])('finds "%s" as %s after a table, and otherwise as %s', (search, forTable, otherwise) => {
  expect(ranked(PALETTE, search, true)[0]?.type).toBe(forTable);
  expect(ranked(PALETTE, search)[0]?.type).toBe(otherwise);
});

it.each([
  ['excel', 'write table'],
  ['Exc', 'write table'],
  ['xlsx', 'write table'],
  ['csv', 'write table'],
  ['parquet', 'write table'],
  ['read excel', 'read table'],
  ['sql', 'sql']
])('finds "%s" as %s at the output of a table', (search, type) => {
  expect(rankedAfterTable(PALETTE, search)[0]?.type).toBe(type);
});

it('names a table step only for the message nodes that can be mistaken for one', () => {
  const hints = [...PALETTE.values()].flatMap(type => {
    const step = type.inputs > 0 && tableStepFor(type, PALETTE);
    return step ? [[type.type, step.type]] : [];
  });
  expect(Object.fromEntries(hints)).toEqual({
    join: 'join tables',
    rbe: 'filter rows',
    sort: 'sort rows',
    split: 'dates and texts'
  });
});

it.each([
  [{ type: 'read table' }, true],
  [{ type: 'catch' }, true],
  [{ type: 'inject', repeat: '' }, true],
  [{ type: 'inject', repeat: '5' }, false],
  [{ type: 'http in' }, false],
  [{ type: 'http in', d: true }, true],
  [{ type: 'mqtt in' }, false],
  [{ type: 'watch' }, false]
])('takes a flow with %o for a batch: %s', (entry, expected) => {
  expect(isBatch([{ id: 'a', ...entry }], PALETTE)).toBe(expected);
});

it.each([
  ['unpivot', { action: 'unpivot' }],
  ['replace', { rules: [expect.objectContaining({ action: 'replace', columns: [] })] }],
  ['Replace values', { rules: [expect.objectContaining({ action: 'replace' })] }],
  ['clean', undefined]
])('presets the step that "%s" finds', (search, fields) => {
  const [type] = ranked(PALETTE, search, true);
  expect(type && searchedFields(type, search)).toEqual(fields);
});
