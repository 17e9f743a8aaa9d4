/** Wiring decides which table of a join is the first and which the second. */

import { expect, it } from 'vitest';
import * as Y from 'yjs';
import { removeEntries, removeWire } from '../../../labextension/src/model/commands.js';
import type { Entry } from '../../../labextension/src/model/entry.js';
import { FlowDoc, type FlowWriter } from '../../../labextension/src/model/flow.js';
import {
  checkWireTo,
  connect,
  freeUnwiredInputs,
  inputOfWire,
  swapInputs,
  type JoinInput
} from '../../../labextension/src/model/joinInputs.js';
import { parsePalette } from '../../../labextension/src/model/palette.js';

const PALETTE = parsePalette([
  { type: 'read', outputs: 1 },
  { type: 'join', outputs: 1, schema: { properties: { right: { 'x-vgd': { widget: 'sender' } } } } }
]);

const from = (source: string) => ({ source, port: 0, target: 'join' });

function joining(fields: object = {}) {
  const doc = new FlowDoc(new Y.Doc());
  const edit = (command: (writer: FlowWriter) => void): void => {
    const before = doc.getSnapshot().byId;
    doc.change(writer => {
      command(writer);
      freeUnwiredInputs(writer, PALETTE, before);
    });
  };
  edit(writer => {
    const place = { z: 't', x: 0, y: 0, wires: [[]] };
    writer.add({ id: 't', type: 'tab' });
    for (const id of 'abc') writer.add({ id, type: 'read', ...place });
    writer.add({ id: 'join', type: 'join', ...place, ...fields });
  });
  const get = (id: string): Entry | undefined => doc.getSnapshot().byId.get(id);
  const wire = (source: string, input?: JoinInput): void => {
    edit(writer => {
      connect(writer, PALETTE, from(source), input);
    });
  };
  const inputs = (): string[] =>
    ['a', 'b', 'c']
      .filter(id => JSON.stringify(get(id)?.['wires']) === '[["join"]]')
      .map(id => `${id} ${inputOfWire(from(id), PALETTE, get) ?? 'only'}`);
  return { doc, edit, get, wire, inputs };
}

it.each<[string, string[]]>([
  ['a, b', ['a first', 'b second']],
  ['a second, b', ['a second', 'b first']],
  ['a, b first', ['a second', 'b first']],
  ['a second, b second', ['a first', 'b second']],
  ['a, b, c second', ['a first', 'c second']],
  ['a, b, c', ['a first', 'b second', 'c first']],
  ['a, b, a second', ['a second', 'b first']],
  ['a, b, b first', ['a second', 'b first']],
  ['a second, a first', ['a first']]
])('wiring %s', (steps, expected) => {
  const { wire, inputs } = joining();
  for (const step of steps.split(', ')) wire(...(step.split(' ') as [string, JoinInput?]));
  expect(inputs()).toEqual(expected);
});

it('swapped tables keep their key columns', () => {
  const { edit, get, wire, inputs } = joining({
    keys: [{ column: 'x', other: 'y' }, { column: 'z' }]
  });
  wire('a');
  wire('b');
  edit(writer => {
    swapInputs(writer, PALETTE, 'join');
  });
  expect(inputs()).toEqual(['a second', 'b first']);
  expect(get('join')?.['keys']).toEqual([{ column: 'y', other: 'x' }, { column: 'z' }]);
});

it('a join on a topic keeps its one input and its topic', () => {
  const { get, wire, inputs } = joining({ right: 'prices' });
  wire('a');
  wire('b');
  expect(inputs()).toEqual(['a only', 'b only']);
  expect(get('join')?.['right']).toBe('prices');
});

it('the second input is free again without its wire or its node', () => {
  const { edit, get, wire } = joining();
  wire('a', 'second');
  edit(writer => {
    removeWire(writer, from('a'));
  });
  expect(get('join')?.['right']).toBe('');
  wire('b', 'second');
  edit(writer => {
    removeEntries(writer, new Set(['b']));
  });
  expect(get('join')?.['right']).toBe('');
});

it('an existing wire may move only to the other input', () => {
  const { doc, wire } = joining();
  wire('a');
  const { byId } = doc.getSnapshot();
  expect(checkWireTo(from('a'), 'first', byId, PALETTE).allowed).toBe(false);
  expect(checkWireTo(from('a'), 'second', byId, PALETTE).allowed).toBe(true);
});
