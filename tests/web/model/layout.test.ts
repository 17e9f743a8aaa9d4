import { describe, expect, it } from 'vitest';
import { nodeHeight, nodeWidth, portShare } from '../../../labextension/src/canvas/size.js';
import { addWire, removeEntries, spliceWire } from '../../../labextension/src/model/commands.js';
import type { Entry } from '../../../labextension/src/model/entry.js';
import { FlowDoc, type FlowWriter } from '../../../labextension/src/model/flow.js';
import type { Point } from '../../../labextension/src/model/geometry.js';
import { boxOf } from '../../../labextension/src/model/groups.js';
import { inputsOf } from '../../../labextension/src/model/inputOrder.js';
import { STATUS_HEIGHT } from '../../../labextension/src/model/layout.js';
import { place } from '../../../labextension/src/model/move.js';
import {
  NO_FOOTER,
  overlaps,
  PREVIEW,
  withFooter
} from '../../../labextension/src/model/previewSpace.js';
import { TidyStore } from '../../../labextension/src/model/tidyStore.js';
import { wireId, wiresOn } from '../../../labextension/src/model/wires.js';
import geometry from '../fixtures/geometry.json';

const sizeOf = ({ type }: Entry) => ({ width: nodeWidth(type), height: nodeHeight(1) });
const footerOf = ({ type }: Entry) => (type === 'plot' ? PREVIEW : NO_FOOTER);

function node(id: string, type: string, y: number, ...targets: string[]): Entry {
  return { id, type, z: 't', x: 100, y, wires: [targets] };
}

function tidy(entries: readonly Entry[], room = Infinity) {
  const doc = new FlowDoc();
  doc.load(JSON.stringify([{ id: 't', type: 'tab' }, ...entries]));
  const state = { isAutomatic: true };
  const owner = {
    state: () => state,
    subscribe: () => () => undefined,
    keepPositions: () => {
      state.isAutomatic = false;
    }
  };
  return { doc, state, store: new TidyStore(doc, owner, { sizeOf, footerOf, room }) };
}

const placesOf = (store: Pick<TidyStore, 'getSnapshot'>): Record<string, unknown> =>
  Object.fromEntries(store.getSnapshot().entries.map(({ id, x, y }) => [id, [x, y]]));

/** Counts what makes a drawing hard to read. Each curve counts as the line between its ends. */
function faultsOf(store: TidyStore) {
  const { entries, byId } = store.getSnapshot();
  const nodes = entries.filter(({ type }) => type !== 'tab');
  const rooms = nodes.map(entry => {
    const foot = footerOf(entry);
    return withFooter(boxOf(entry, sizeOf), { ...foot, height: foot.height || STATUS_HEIGHT });
  });
  const faults = { overlaps: 0, backward: 0, wraps: 0, covered: 0, shared: 0, crossings: 0 };
  for (const [index, room] of rooms.entries()) {
    faults.overlaps += rooms.slice(index + 1).filter(other => overlaps(room, other)).length;
  }
  const lines = wiresOn(entries, 't').flatMap(wire => {
    const start = boxOf(byId.get(wire.source) as Entry, sizeOf);
    const end = boxOf(byId.get(wire.target) as Entry, sizeOf);
    const from = { x: start.x + start.w, y: start.y + start.h / 2 };
    const to = { x: end.x, y: end.y + end.h / 2 };
    const { turnX = from.x, via = [], wraps = false } = store.routes().get(wireId(wire)) ?? {};
    if (wraps) faults.wraps += 1;
    else if (to.x <= from.x) faults.backward += 1;
    const corner = wraps ? [{ x: via[1]?.x ?? 0, y: (via[2] ?? to).y }] : [];
    const points = [
      from,
      { x: turnX, y: from.y },
      ...via.slice(0, 2),
      ...corner,
      ...via.slice(2),
      to
    ];
    return points.slice(1).map((b, index) => ({ wire, a: points[index] as Point, b }));
  });
  const side = (a: Point, b: Point, c: Point): number =>
    Math.sign((b.x - a.x) * (c.y - a.y) - (b.y - a.y) * (c.x - a.x));
  for (const [index, { wire, a, b }] of lines.entries()) {
    const corner = { x: Math.min(a.x, b.x), y: Math.min(a.y, b.y) };
    const area = { ...corner, w: Math.abs(a.x - b.x), h: Math.abs(a.y - b.y) };
    faults.covered += rooms.filter(
      (room, at) => nodes[at]?.id !== wire.source && overlaps(area, room)
    ).length;
    for (const { wire: other, a: c, b: d } of lines.slice(index + 1)) {
      if (other.source === wire.source) continue;
      const isLevel = a.y === b.y && c.y === d.y && a.y === c.y;
      const end = Math.min(area.x + area.w, Math.max(c.x, d.x));
      if (isLevel && Math.max(area.x, Math.min(c.x, d.x)) < end) faults.shared += 1;
      if (side(a, b, c) * side(a, b, d) < 0 && side(c, d, a) * side(c, d, b) < 0) {
        faults.crossings += 1;
      }
    }
  }
  return faults;
}

/** Returns a seeded function that picks an item. */
function picker(seed: number) {
  let state = seed;
  return <T>(items: readonly T[]): T | undefined => {
    state = (state * 48271) % 2147483647;
    return items[state % items.length];
  };
}

/** Adds, inserts, wires or removes a step. New nodes get a position that has nothing to do with it. */
function randomEdit(writer: FlowWriter, id: string, pick: ReturnType<typeof picker>): void {
  const nodes = writer.entries().filter(({ type }) => type !== 'tab');
  const wires = wiresOn(nodes, 't');
  const one = pick(nodes);
  const wire = pick(wires);
  const kind = pick(['next', 'next', 'next', 'source', 'insert', 'wire', 'remove']);
  const type = pick(['sort rows', 'append tables', 'plot', 'report', 'a type with a long name']);
  const added = node(id, type ?? '', pick([-300, 60, 130, 900]) ?? 0);
  if (kind === 'remove' && one) removeEntries(writer, new Set([one.id]));
  else if (kind === 'wire' && one) {
    const later = pick(nodes.filter(({ x }) => Number(x) > Number(one['x'])));
    if (later && !leadsTo(wires, later.id, one.id)) {
      addWire(writer, { source: one.id, port: 0, target: later.id });
    }
  } else {
    writer.add(added);
    if (kind === 'insert' && wire) spliceWire(writer, wire, id);
    if (kind === 'next' && one) addWire(writer, { source: one.id, port: 0, target: id });
    if (kind === 'source' && one) addWire(writer, { source: id, port: 0, target: one.id });
  }
}

function leadsTo(wires: ReturnType<typeof wiresOn>, start: string, end: string): boolean {
  return start === end || wires.some(w => w.source === start && leadsTo(wires, w.target, end));
}

describe('the automatic layout', () => {
  it.each([Infinity, 660])('stays tidy through random edits, in a width of %d', room => {
    const total = { crossings: 0, wires: 0 };
    for (let seed = 1; seed <= 30; seed++) {
      const pick = picker(seed * 7919);
      const { doc, state, store } = tidy([], room);
      for (let step = 0; step < 14; step++) {
        // the code changes the document itself, and the canvas goes through the layout
        pick([doc, store])?.change(writer => {
          randomEdit(writer, `n${step}`, pick);
        });
        const { crossings, wraps, ...faults } = faultsOf(store);
        const where = `seed ${seed}, step ${step}`;
        expect(faults, where).toEqual({ overlaps: 0, backward: 0, covered: 0, shared: 0 });
        expect(room === Infinity ? wraps : 0, where).toBe(0);
        const { entries } = store.getSnapshot();
        const stored = doc.getSnapshot().entries;
        for (const { id } of entries) {
          expect(inputsOf(entries, id), where).toEqual(inputsOf(stored, id));
        }
        total.crossings += crossings;
        total.wires += wiresOn(entries, 't').length;
      }
      expect(state.isAutomatic).toBe(true);
    }
    // some remain, where the order of inputs leaves no choice
    expect(total.crossings / total.wires).toBeLessThan(0.02);
  });

  const REPORT = [
    node('flights', 'read table', 60, 'filter'),
    node('filter', 'filter rows', 60, 'group'),
    node('group', 'group rows', 60, 'join'),
    { ...node('join', 'join tables', 60, 'typed'), right: 'airlines' },
    node('sort', 'sort rows', 60, 'plot', 'report'),
    node('plot', 'plot', 130, 'report'),
    node('report', 'report', 60),
    node('typed', 'python', 400, 'sort'),
    node('airlines', 'notebook variable', 0, 'join')
  ];

  it.each([Infinity, 660, 500])('draws a report without a crossing, in a width of %d', room => {
    const { store } = tidy(REPORT, room);
    const { wraps, ...faults } = faultsOf(store);
    expect(faults).toEqual({ overlaps: 0, backward: 0, covered: 0, shared: 0, crossings: 0 });
    const boxes = store
      .getSnapshot()
      .entries.slice(1)
      .map(entry => boxOf(entry, sizeOf));
    const width = Math.max(...boxes.map(({ x, w }) => x + w)) - Math.min(...boxes.map(b => b.x));
    expect(width).toBeLessThanOrEqual(room);
    expect(wraps > 0).toBe(room < Infinity);
  });

  it.each([Infinity, 500])('draws inputs in their order, in a width of %d', room => {
    const listed = REPORT.map(e => (e.id === 'report' ? { ...e, order: ['plot', 'sort'] } : e));
    const { byId } = tidy(listed, room).store.getSnapshot();
    const y = (id: string): number => Number(byId.get(id)?.['y']);
    expect(y('plot')).toBeLessThan(y('sort'));
    expect(y('group')).toBeLessThan(y('airlines'));
  });

  it('goes on after a note is added, and keeps the note clear of the nodes', () => {
    const { state, store } = tidy(REPORT);
    const before = placesOf(store);
    store.change(writer => {
      writer.add({ ...node('note', 'comment', 70), wires: [] });
    });
    expect(state.isAutomatic).toBe(true);
    expect(placesOf(store)).toMatchObject(before);
    expect(faultsOf(store)).toMatchObject({ overlaps: 0, covered: 0 });
  });

  it('places the nodes of a loop', () => {
    const loop = [node('a', 'delay', 0, 'b'), node('b', 'delay', 0, 'a', 'b')];
    expect(faultsOf(tidy(loop).store).overlaps).toBe(0);
  });

  it('writes nothing until a node is moved, and then keeps all nodes where they are shown', () => {
    const { doc, state, store } = tidy(REPORT);
    const stored = placesOf(doc);
    const shown = placesOf(store);
    expect(doc.getSnapshot().canUndo).toBe(false);
    store.change(writer => {
      writer.update('sort', { name: 'sorted' });
    });
    expect([state.isAutomatic, placesOf(doc)]).toEqual([true, stored]);
    store.change(writer => {
      place(writer, new Map([['report', { x: 2000, y: 500 }]]), sizeOf);
    });
    expect([state.isAutomatic, placesOf(doc)]).toEqual([false, { ...shown, report: [2000, 500] }]);
    store.undo();
    expect(placesOf(doc)).toEqual(stored);
  });
});

it('nodes have the sizes and ports that Python draws', () => {
  for (const { label, hasSummary, summary, width } of geometry.widths) {
    expect(nodeWidth(label, hasSummary, summary), String(label)).toBe(width);
  }
  for (const { outputs, height, ports } of geometry.heights) {
    expect(nodeHeight(outputs)).toBe(height);
    expect(ports.map((_, port) => Math.round(height * portShare(port, outputs)))).toEqual(ports);
  }
});
