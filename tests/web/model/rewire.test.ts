/** Deleting a step of a chain, and undoing that. */

import { describe, expect, it } from 'vitest';
import * as Y from 'yjs';
import { removeEntries, spliceWire } from '../../../labextension/src/model/commands.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import { detachNodes, isChainSection } from '../../../labextension/src/model/rewire.js';

const node = (id: string, ...wires: string[][]) => ({ id, type: 'x', z: 't', x: 0, y: 0, wires });
const FLOW = [
  { id: 't', type: 'tab' },
  node('a', ['b']),
  node('b', ['c']),
  node('c', ['route', 'join']),
  node('route', ['join'], []),
  node('join', ['end']),
  node('end')
];

function loaded(): FlowDoc {
  const doc = new FlowDoc();
  doc.load(JSON.stringify(FLOW));
  return doc;
}

describe('a section of a chain', () => {
  it.each([
    [['b'], true],
    [['b', 'c'], true],
    [['a'], false],
    [['route'], false],
    [['join'], false],
    [['end'], false]
  ])('%j: %s', (ids, expected) => {
    expect.assertions(1);
    loaded().change(writer => {
      expect(isChainSection(writer, new Set(ids), 't')).toBe(expected);
    });
  });

  it('gets its wires back on every replica when its deletion is undone', () => {
    const doc = loaded();
    const other = new FlowDoc();
    Y.applyUpdate(other.ydoc, Y.encodeStateAsUpdate(doc.ydoc));
    doc.ydoc.on('update', (update: Uint8Array) => {
      Y.applyUpdate(other.ydoc, update);
    });
    const writes = (): number => Y.getState(doc.ydoc.store, doc.ydoc.clientID);
    const before = writes();
    doc.change(writer => {
      detachNodes(writer, new Set(['b']), 't');
      removeEntries(writer, new Set(['b']));
    });
    expect(other.getSnapshot().byId.get('a')?.['wires']).toEqual([['c']]);
    expect(writes() - before).toBe(1); // an older Yjs cannot undo a write to a removed entry
    doc.undo();
    expect(doc.getSnapshot().entries).toEqual(FLOW);
    expect(other.getSnapshot().entries).toEqual(FLOW);
  });
});

describe('a field that names an input', () => {
  it.each([
    [{ right: 'b' }, { right: 'new' }],
    [{ right: 'a' }, { right: 'a' }],
    [{ order: ['b', 'a'] }, { order: ['new', 'a'] }],
    [{ order: 'b' }, { order: 'b' }]
  ])('%j follows a step that is inserted and deleted', (before, after) => {
    const doc = new FlowDoc();
    const nodes = [node('a', ['end']), node('b', ['end']), node('new', [])];
    doc.load(JSON.stringify([FLOW[0], ...nodes, { ...node('end'), ...before }]));
    doc.change(writer => {
      spliceWire(writer, { source: 'b', port: 0, target: 'end' }, 'new');
    });
    expect(doc.getSnapshot().byId.get('end')).toEqual({ ...node('end'), ...after });
    doc.change(writer => {
      detachNodes(writer, new Set(['new']), 't');
    });
    expect(doc.getSnapshot().byId.get('end')).toEqual({ ...node('end'), ...before });
  });
});
