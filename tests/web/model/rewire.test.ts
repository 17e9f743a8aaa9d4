/** Deleting a step of a chain, and undoing that. */

import { describe, expect, it } from 'vitest';
import * as Y from 'yjs';
import {
  moveEntries,
  removeEntries,
  spliceWire
} from '../../../labextension/src/model/commands.js';
import { copies } from '../../../labextension/src/model/copy.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import { connect } from '../../../labextension/src/model/joinInputs.js';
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

describe('the inputs of a node without an order', () => {
  const at = (id: string, y: number, ...to: string[]) => ({ ...node(id, to), y });
  function inserted(y: number, type = 'report'): FlowDoc {
    const doc = new FlowDoc();
    const all = { ...node('all'), type };
    doc.load(JSON.stringify([at('a', 0, 'all'), at('b', 100, 'all'), at('new', y), all]));
    doc.change(writer => {
      spliceWire(writer, { source: 'a', port: 0, target: 'all' }, 'new');
    });
    return doc;
  }
  const orderOf = (doc: FlowDoc) => doc.getSnapshot().byId.get('all')?.['order'];

  it('get one only if an inserted step would reorder them', () => {
    expect(orderOf(inserted(50))).toBeUndefined();
    expect(orderOf(inserted(200))).toEqual(['new', 'b']);
  });

  it('lose it again when that step is deleted', () => {
    const doc = inserted(200);
    doc.change(writer => {
      detachNodes(writer, new Set(['new']), 't');
    });
    expect(orderOf(doc)).toBeUndefined();
  });

  it('keep it until a move rearranges them', () => {
    const doc = inserted(200);
    const orders = [150, 300].map(y => {
      doc.change(writer => {
        moveEntries(writer, new Map([['b', { x: 0, y }]]));
      });
      return orderOf(doc);
    });
    expect(orders).toEqual([['new', 'b'], undefined]);
  });

  it('of appended tables stay in order through moves, and a new wire comes last', () => {
    const doc = new FlowDoc();
    const all = { ...node('all'), type: 'append tables' };
    doc.load(JSON.stringify([at('a', 0, 'all'), at('b', 100, 'all'), at('new', -900), all]));
    for (const y of [-100, 100, -100]) {
      doc.change(writer => {
        moveEntries(writer, new Map([['b', { x: 0, y }]]));
      });
      expect(orderOf(doc)).toEqual(['a', 'b']);
    }
    doc.change(writer => {
      connect(writer, new Map(), { source: 'new', port: 0, target: 'all' });
    });
    expect(orderOf(doc)).toEqual(['a', 'b', 'new']);
    expect(orderOf(inserted(50, 'append tables'))).toEqual(['new', 'b']);
  });

  it('keep it in a copy', () => {
    const [, b, step, all] = copies(inserted(200).getSnapshot().entries, 't', { x: 0, y: 0 });
    expect(all?.['order']).toEqual([step?.id, b?.id]);
  });
});
