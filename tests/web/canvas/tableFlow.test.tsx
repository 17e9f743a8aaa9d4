/** The palette, the search, the hint and the menus of a flow that works on tables. */

import { act, fireEvent, screen } from '@testing-library/react';
import { beforeEach, expect, it } from 'vitest';
import { isSubmenu } from '../../../labextension/src/canvas/commands/menus.js';
import { COMMANDS } from '../../../labextension/src/canvas/commands/index.js';
import type { Scope } from '../../../labextension/src/canvas/commands/command.js';
import { moreMenu } from '../../../labextension/src/canvas/commands/moreMenu.js';
import { parsePalette } from '../../../labextension/src/model/palette.js';
import { pressTool, showEditor, type Shown } from './host.js';

const TABLE = { payload: { type: ['table'] } };
const schema = { type: 'object', properties: { name: { type: 'string' } } };
const DATA = { category: 'data', previews: true, outputs: 1, schema };
const PALETTE = parsePalette([
  { ...DATA, type: 'read table', tags: ['input'], ports: { gives: TABLE } },
  { ...DATA, type: 'join tables', ports: { accepts: TABLE, gives: TABLE } },
  { ...DATA, type: 'report', tags: ['output'] },
  { type: 'join', category: 'sequence', outputs: 1, schema },
  { type: 'http in', category: 'network', inputs: 0, outputs: 1, listens: true },
  { type: 'notebook variable', category: 'common', outputs: 1 }
]);

/** Shows a source that is wired to Node-RED's join. */
function show(source: string, fields = {}): Shown {
  const entries = [
    { id: 't', type: 'tab' },
    { id: 'a', type: source, z: 't', x: 100, y: 100, wires: [['b']], ...fields },
    { id: 'b', type: 'join', z: 't', x: 300, y: 100, wires: [[]] }
  ];
  return showEditor(entries, PALETTE, {
    capabilities: { run: true, stop: true, press: true, deploy: true },
    schedule: () => Promise.resolve(false)
  });
}

const texts = (selector: string): string[] =>
  [...document.querySelectorAll(selector)].map(element => element.textContent);

function nodeOf(id: string): Element {
  const node = document.querySelector(`.react-flow__node[data-id="${id}"]`);
  if (!node) throw new Error(`The node ${id} is not drawn.`);
  return node;
}

beforeEach(() => {
  localStorage.clear();
});

it('opens the palette with sources, steps and outputs, and keeps the rest one click away', () => {
  show('read table');
  expect(texts('.vgd-category[aria-expanded="true"]')).toEqual(['sources1', 'steps1', 'outputs1']);
  expect(texts('.vgd-palette-item')).toEqual(['read table', 'join tables', 'report']);
  fireEvent.click(screen.getByTestId('category-sequence'));
  expect(texts('.vgd-palette-item')).toContain('join');
});

it('leaves the palette of other flows open', () => {
  show('http in');
  expect(texts('.vgd-palette-item')).toHaveLength(PALETTE.size);
});

it.each([
  ['read table', 'join tables'],
  ['http in', 'join']
])('after %s, a search for "join" adds %s', (source, type) => {
  const { doc } = show(source);
  fireEvent.click(nodeOf('a'));
  fireEvent.keyDown(nodeOf('a'), { key: 'n' });
  const input = screen.getByRole('combobox');
  fireEvent.change(input, { target: { value: 'join' } });
  fireEvent.keyDown(input, { key: 'Enter' });
  expect(doc.getSnapshot().entries.at(-1)?.type).toBe(type);
});

it.each([
  ['read table', ['join tables']],
  ['http in', []]
])('after %s, the form of a join names the table steps %o', (source, steps) => {
  show(source);
  fireEvent.click(nodeOf('b'));
  fireEvent.keyDown(nodeOf('b'), { key: 'Enter' });
  expect(screen.getByTestId('node-form')).toBeTruthy();
  expect(texts('[data-testid="table-step-hint"] strong')).toEqual(steps);
});

it('shows Schedule before Deploy until the flow gets a listener, also in a narrow toolbar', () => {
  const { doc } = show('read table');
  const buttons = (): string => texts('.vgd-toolbar [data-essential="true"]').join();
  expect(buttons()).toContain('Schedule,Deploy');
  act(() => {
    doc.load(
      JSON.stringify([
        { id: 't', type: 'tab' },
        { id: 'a', type: 'http in', z: 't', x: 1, y: 1 }
      ])
    );
  });
  expect(buttons()).toContain('Deploy,Schedule');
});

it('says in the Schedule dialog that a notebook variable is frozen', async () => {
  show('notebook variable', { variable: 'sales' });
  pressTool('schedule');
  expect((await screen.findByTestId('schedule-frozen')).textContent).toContain('“sales” is frozen');
});

it('has at most 12 entries in More even if every command is offered, and loses none', () => {
  const original = [...COMMANDS];
  COMMANDS.splice(0, Infinity, ...original.map(command => ({ ...command, offered: () => true })));
  try {
    const rows = moreMenu({} as Scope).flat();
    expect(rows.length).toBeLessThanOrEqual(12);
    const reachable = rows.flatMap(row => (isSubmenu(row) ? row.commands : [row]));
    const listed = COMMANDS.filter(({ menus }) => menus?.includes('toolbar'));
    expect(listed.filter(command => !reachable.includes(command))).toEqual([]);
  } finally {
    COMMANDS.splice(0, Infinity, ...original);
  }
});
