import { expect, it } from 'vitest';
import {
  formInput,
  savedEntries
} from '../../../../../labextension/src/features/community/model/originalForm.js';
import { parsePalette } from '../../../../../labextension/src/model/palette.js';

const PALETTE = parsePalette([
  { type: 'led', package: 'leds', schema: { group: 'ui_group', tls: 'tls-config' } },
  { type: 'ui_group', package: 'dashboard', config: true },
  { type: 'bot', package: 'bots', config: true },
  { type: 'tls-config', config: true },
  { type: 'exec' }
]);
const LED = { id: 'led', type: 'led', z: 'tab', x: 1, y: 2, wires: [['run']] };
const ENTRIES = [
  LED,
  { id: 'group', type: 'ui_group' },
  { id: 'bot', type: 'bot' },
  { id: 'tls', type: 'tls-config' },
  { id: 'run', type: 'exec' }
];
const INPUT = formInput(LED, ENTRIES, PALETTE);

it('gives a form its node and the config nodes that it can name, and no others', () => {
  expect(INPUT.packages).toEqual(['leds', 'dashboard']);
  expect(INPUT.stubs).toEqual(['tls-config']);
  expect(INPUT.entries.slice(1).map(({ id }) => id)).toEqual(['group', 'tls', 'led']);
});

it('takes from a form its fields and config nodes, but no wires and no other nodes', () => {
  const answer = [
    { ...LED, wires: [], x: 9, color: 'red', credentials: { key: 'k' } },
    { id: 'new', type: 'ui_group', name: 'Hall' },
    { id: 'run', type: 'ui_group' },
    { id: 'more', type: 'exec' },
    { id: 'bot', type: 'bot' },
    null
  ];
  const byId = new Map(ENTRIES.map(entry => [entry.id, entry]));
  expect(savedEntries(answer, LED, INPUT, PALETTE, byId)).toEqual([
    { id: 'led', type: 'led', fields: { color: 'red' }, secrets: { key: 'k' } },
    { id: 'new', type: 'ui_group', fields: { name: 'Hall' }, secrets: {} }
  ]);
});
