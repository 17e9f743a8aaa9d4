import { describe, expect, it } from 'vitest';
import { aligned, distributed, guidesFor } from '../../../labextension/src/model/align.js';
import {
  pasteOffset,
  pasteInto,
  withDependencies
} from '../../../labextension/src/model/clipboard.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import { connected, ofSameType } from '../../../labextension/src/model/selection.js';
import { duplicateTab, moveTab, shiftTab } from '../../../labextension/src/model/tabs.js';

const box = (x: number, y: number, w = 100, h = 40) => ({ x, y, w, h });
const BOXES = new Map([
  ['a', box(0, 0)],
  ['b', box(150, 60, 60)],
  ['c', box(400, 200)]
]);

describe('aligning', () => {
  it('moves each box to the outermost edge, or to the middle of all', () => {
    expect(aligned(BOXES, 'left').get('c')).toEqual({ x: -400, y: 0 });
    expect(aligned(BOXES, 'right').get('b')).toEqual({ x: 290, y: 0 });
    expect(aligned(BOXES, 'bottom').get('a')).toEqual({ x: 0, y: 200 });
    expect(aligned(BOXES, 'centre').get('b')).toEqual({ x: 70, y: 0 });
    expect(aligned(BOXES, 'middle').get('b')).toEqual({ x: 0, y: 40 });
  });

  it('distributes with equal gaps; the outer two stay', () => {
    const shifts = distributed(BOXES, 'across');
    expect([shifts.get('a'), shifts.get('c')]).toEqual([
      { x: 0, y: 0 },
      { x: 0, y: 0 }
    ]);
    expect(shifts.get('b')).toEqual({ x: 70, y: 0 });
    expect(distributed(new Map([...BOXES].slice(1)), 'down').size).toBe(0);
  });

  it('finds lines through other boxes near to one that is dragged', () => {
    const { by, guides } = guidesFor(box(403, 90), [...BOXES.values()], 5);
    expect(by).toEqual({ x: -3, y: 0 });
    expect(guides).toEqual([{ axis: 'x', at: 400, from: 90, to: 240 }]);
    expect(guidesFor(box(250, 120), [...BOXES.values()], 5).guides).toEqual([]);
  });
});

describe('selecting', () => {
  const wires = [
    { source: 'a', port: 0, target: 'b' },
    { source: 'b', port: 0, target: 'c' },
    { source: 'x', port: 0, target: 'c' }
  ];

  it('follows wires up, down, or both ways', () => {
    expect([...connected(['b'], wires, 'up')]).toEqual(['b', 'a']);
    expect([...connected(['b'], wires, 'down')]).toEqual(['b', 'c']);
    expect([...connected(['b'], wires, 'both')].sort()).toEqual(['a', 'b', 'c', 'x']);
  });

  it('finds nodes of the same types', () => {
    const entries = ['a', 'b', 'c'].map(id => ({ id, type: id === 'b' ? 'other' : 'same' }));
    expect([...ofSameType(new Set(['a']), entries)]).toEqual(['a', 'c']);
  });
});

describe('the clipboard', () => {
  const entries = [
    { id: 't', type: 'tab' },
    { id: 'broker', type: 'mqtt-broker', name: 'B' },
    { id: 'S', type: 'subflow', name: 'S', in: [], out: [] },
    { id: 'inner', type: 'change', z: 'S', x: 1, y: 1, server: 'broker', wires: [] },
    { id: 'n', type: 'subflow:S', z: 't', x: 100, y: 100, wires: [['o']] },
    { id: 'o', type: 'debug', z: 't', x: 300, y: 140, wires: [] }
  ];
  const byId = new Map(entries.map(entry => [entry.id, entry]));
  const chosen = entries.slice(4);

  it('takes along the subflows and config nodes that a copy needs elsewhere', () => {
    const ids = withDependencies(chosen, byId).map(entry => entry.id);
    expect(ids).toEqual(['S', 'inner', 'broker', 'n', 'o']);
  });

  it('brings them into another flow with their ids, and uses those that are there', () => {
    const text = withDependencies(chosen, byId);
    const elsewhere = pasteInto(text, new Map(), 'u', { x: 0, y: 0 });
    expect(elsewhere.map(entry => entry.id).slice(0, 3)).toEqual(['S', 'inner', 'broker']);
    const [instance, debug] = elsewhere.slice(3);
    expect(instance).toMatchObject({ type: 'subflow:S', z: 'u', wires: [[debug?.id]] });
    expect(pasteInto(text, byId, 't', { x: 0, y: 0 })).toHaveLength(2);
  });

  it('gives the config nodes of a copied tab new ids, and their nodes the new names', () => {
    const tab = [
      { id: 'tab', type: 'tab', label: 'T' },
      { id: 'own', type: 'mqtt-broker', z: 'tab' },
      { id: 'out', type: 'mqtt out', z: 'tab', broker: 'own', x: 1, y: 1, wires: [] }
    ];
    const [made, own, out] = pasteInto(tab, new Map(), '', { x: 0, y: 0 });
    expect(own).toMatchObject({ z: made?.id });
    expect(out).toMatchObject({ z: made?.id, broker: own?.id });
    expect(own?.id).not.toBe('own');
  });

  it('sets what is pasted around a point, on the grid', () => {
    const seen = { x: 0, y: 0, w: 800, h: 600 };
    expect(pasteOffset(chosen, { x: 504, y: 500 }, seen)).toEqual({ x: 300, y: 380 });
  });

  it('leaves what is pasted without the mouse where it was, if that is seen', () => {
    const near = { x: 0, y: 0, w: 800, h: 600 };
    expect(pasteOffset(chosen, null, near)).toEqual({ x: 0, y: 0 });
    const far = { x: 5000, y: 5000, w: 800, h: 600 };
    expect(pasteOffset(chosen, null, far)).toEqual({ x: 5200, y: 5180 });
  });
});

describe('tabs', () => {
  const load = (): FlowDoc => {
    const doc = new FlowDoc();
    const tabs = ['one', 'two', 'three'].map(id => ({ id, type: 'tab', label: id }));
    doc.load(
      JSON.stringify([...tabs, { id: 'n', type: 'debug', z: 'one', x: 1, y: 1, wires: [] }])
    );
    return doc;
  };
  const ids = (doc: FlowDoc) => doc.getSnapshot().entries.map(entry => entry.id);

  it('are put before another one, or at the end, in the order of the file', () => {
    const doc = load();
    doc.change(writer => {
      moveTab(writer, 'three', 'one');
    });
    expect(ids(doc)).toEqual(['three', 'one', 'two', 'n']);
    doc.change(writer => {
      moveTab(writer, 'three', null);
    });
    expect(ids(doc)).toEqual(['one', 'two', 'three', 'n']);
    doc.undo();
    expect(ids(doc)).toEqual(['three', 'one', 'two', 'n']);
  });

  it('are shifted by one place, and not beyond the ends', () => {
    const doc = load();
    doc.change(writer => {
      shiftTab(writer, 'one', 1);
      shiftTab(writer, 'three', 1);
    });
    expect(ids(doc)).toEqual(['two', 'one', 'three', 'n']);
  });

  it('are duplicated with what stands on them, beside the first', () => {
    const doc = load();
    let made = '';
    doc.change(writer => {
      made = duplicateTab(writer, 'one');
    });
    const { entries, byId } = doc.getSnapshot();
    expect(entries.map(entry => entry.id).slice(0, 3)).toEqual(['one', made, 'two']);
    expect(byId.get(made)).toMatchObject({ label: 'one copy' });
    expect(entries.filter(entry => entry['z'] === made)).toHaveLength(1);
  });
});
