import { expect, it } from 'vitest';
import type { Entry } from '../../../labextension/src/model/entry.js';
import { parsePalette } from '../../../labextension/src/model/palette.js';
import { suggested, type Slot } from '../../../labextension/src/model/suggestions.js';

const payload = (type: string) => ({ payload: { type: [type] } });
const step = { accepts: payload('table'), gives: payload('table'), keeps: true };
const plain = 'a2a send,debug,python,chat,load,chunk,http in,http response,notebook,plot,report';
const palette = parsePalette([
  ...plain.split(',').map(type => ({ type })),
  { type: 'switch', ports: { keeps: true } },
  { type: 'template', ports: { gives: payload('string') } },
  { type: 'read table', ports: { gives: payload('table') } },
  ...['own step', 'group rows', 'filter rows'].map(type => ({ type, ports: step }))
]);

/** The suggestions after a chain of nodes. */
function after(chain: string[], slot: Slot = {}): string[] {
  const entries = chain.map((type, at): Entry => ({ id: `${at}`, type, wires: [[`${at + 1}`]] }));
  const byId = new Map(entries.map(entry => [entry.id, entry]));
  const from = { node: `${chain.length - 1}`, port: 0 };
  const flow = { byId, palette, recent: ['a2a send'] };
  return suggested([...palette.values()], { from, ...slot }, flow).map(({ type }) => type);
}

it.each([
  [['read table'], 'filter rows'],
  [['read table', 'switch'], 'filter rows'],
  [['read table', 'plot'], 'report'],
  [['template'], 'chat'],
  [['load', 'switch'], 'chunk'],
  [['http in', 'template'], 'http response'],
  [['notebook'], 'notebook'],
  [['read table', 'python'], 'a2a send']
])('suggests after %j first %s', (chain, first) => {
  expect(after(chain)[0]).toBe(first);
});

it("puts a package's table step before recent types that do not fit", () => {
  const order = after(['read table']);
  expect(order.indexOf('own step')).toBeLessThan(order.indexOf('a2a send'));
});

it('uses what a node has sent, and what the receiver needs', () => {
  expect(after(['python'], { sentTable: true })[0]).toBe('filter rows');
  expect(after(['group rows'], { from: null, before: '0' })[0]).toBe('read table');
});
