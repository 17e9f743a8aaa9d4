import { describe, expect, it } from 'vitest';
import { nodeHeight, nodeWidth, portShare } from '../../../labextension/src/canvas/size.js';
import { addWire, removeEntries, spliceWire } from '../../../labextension/src/model/commands.js';
import { detour, endsBetween } from '../../../labextension/src/model/detour.js';
import type { Entry } from '../../../labextension/src/model/entry.js';
import { FlowDoc, type FlowWriter } from '../../../labextension/src/model/flow.js';
import type { Direction, Point } from '../../../labextension/src/model/geometry.js';
import { boxOf, type Box } from '../../../labextension/src/model/groups.js';
import { inputsOf } from '../../../labextension/src/model/inputOrder.js';
import { insertIntoWire } from '../../../labextension/src/model/insertIntoWire.js';
import { STATUS_HEIGHT, STATUS_LINE } from '../../../labextension/src/model/layout.js';
import { place } from '../../../labextension/src/model/move.js';
import {
  BESIDE_WIRE,
  footerBeside,
  NO_FOOTER,
  overlaps,
  PREVIEW,
  withFooter
} from '../../../labextension/src/model/previewSpace.js';
import { routePath } from '../../../labextension/src/model/routePath.js';
import { TidyStore, type LayoutState } from '../../../labextension/src/model/tidyStore.js';
import { turned } from '../../../labextension/src/model/turning.js';
import { wireId, wiresOn } from '../../../labextension/src/model/wires.js';
import geometry from '../fixtures/geometry.json';

const sizeOf = ({ type }: Entry) => ({ width: nodeWidth(type), height: nodeHeight(1) });
const footerOf = ({ type }: Entry) => (type === 'plot' ? PREVIEW : NO_FOOTER);
const footersIn = (direction: Direction) => (entry: Entry) =>
  footerBeside(footerOf(entry), sizeOf(entry).width, direction);

const DIRECTIONS = ['right', 'down'] as const;

function node(id: string, type: string, y: number, ...targets: string[]): Entry {
  return { id, type, z: 't', x: 100, y, wires: [targets] };
}

function tidy(entries: readonly Entry[], direction: Direction = 'right') {
  const doc = new FlowDoc();
  doc.load(JSON.stringify([{ id: 't', type: 'tab' }, ...entries]));
  const state = { isAutomatic: true, direction: 'right' } as LayoutState;
  const owner = {
    state: () => state,
    subscribe: () => () => undefined,
    keepPositions: (shown: Direction) => {
      Object.assign(state, { isAutomatic: false, direction: shown });
    }
  };
  return { doc, state, store: new TidyStore(doc, owner, { sizeOf, footersIn, direction }) };
}

const placesOf = (store: Pick<TidyStore, 'getSnapshot'>): Record<string, unknown> =>
  Object.fromEntries(store.getSnapshot().entries.map(({ id, x, y }) => [id, [x, y]]));

/** The boxes that a node takes with its status and preview. */
function roomsOf(entry: Entry, direction: Direction): Box[] {
  const [box, foot] = [boxOf(entry, sizeOf), footerOf(entry)];
  if (direction === 'right') {
    return [withFooter(box, { ...foot, height: foot.height || STATUS_HEIGHT })];
  }
  const corner = { x: box.x + box.w / 2 + BESIDE_WIRE, y: box.y + box.h };
  const preview = foot.height > 0 ? [{ ...corner, w: foot.width, h: foot.height }] : [];
  return [{ ...box, h: box.h + STATUS_LINE }, ...preview];
}

/** The ends of the lines and curves of a path. A curve stays within the box around its ends. */
function pointsOf(path: string): Point[] {
  return path
    .split(/[MLC]/)
    .slice(1)
    .map(piece => {
      const [x = NaN, y = NaN] = piece.split(/[ ,]/).slice(-2).map(Number);
      return { x, y };
    });
}

/** Counts what makes a drawing hard to read. Each curve counts as the line between its ends. */
function faultsOf(store: TidyStore) {
  const { entries, byId, direction = 'right' } = store.getSnapshot();
  const [along, across] = direction === 'down' ? (['y', 'x'] as const) : (['x', 'y'] as const);
  const nodes = entries.filter(({ type }) => type !== 'tab');
  const rooms = nodes.flatMap(entry => roomsOf(entry, direction).map(box => ({ entry, box })));
  const faults = { overlaps: 0, backward: 0, throughNodes: 0, covered: 0, shared: 0, crossings: 0 };
  for (const [index, { entry, box }] of rooms.entries()) {
    const others = rooms.slice(index + 1).filter(other => other.entry !== entry);
    faults.overlaps += others.filter(other => overlaps(box, other.box)).length;
  }
  const lines = wiresOn(entries, 't').flatMap(wire => {
    const start = boxOf(byId.get(wire.source) as Entry, sizeOf);
    const end = boxOf(byId.get(wire.target) as Entry, sizeOf);
    const ends = endsBetween(start, end, direction);
    if (ends.to[along] <= ends.from[along]) faults.backward += 1;
    const route = store.routes().get(wireId(wire));
    const points = route ? pointsOf(routePath(ends, route, direction).path) : [];
    return points.slice(1).map((b, index) => ({ wire, a: points[index] as Point, b }));
  });
  const side = (a: Point, b: Point, c: Point): number =>
    Math.sign((b.x - a.x) * (c.y - a.y) - (b.y - a.y) * (c.x - a.x));
  for (const [index, { wire, a, b }] of lines.entries()) {
    const corner = { x: Math.min(a.x, b.x), y: Math.min(a.y, b.y) };
    const area = { ...corner, w: Math.abs(a.x - b.x), h: Math.abs(a.y - b.y) };
    faults.throughNodes += nodes.filter(entry => overlaps(area, boxOf(entry, sizeOf))).length;
    faults.covered += rooms.filter(
      ({ entry, box }) => entry.id !== wire.source && overlaps(area, box)
    ).length;
    for (const { wire: other, a: c, b: d } of lines.slice(index + 1)) {
      if (other.source === wire.source) continue;
      const isInLine = [b, c, d].every(point => point[across] === a[across]);
      if (isInLine && Math.max(a[along], c[along]) < Math.min(b[along], d[along]))
        faults.shared += 1;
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

const TIDY = { overlaps: 0, backward: 0, throughNodes: 0, covered: 0, shared: 0 };

describe('the automatic layout', () => {
  it.each(DIRECTIONS)(
    'stays tidy through random edits, and no wire crosses a node: %s',
    direction => {
      const total = { crossings: 0, wires: 0 };
      for (let seed = 1; seed <= 30; seed++) {
        const pick = picker(seed * 7919);
        const { doc, state, store } = tidy([], direction);
        for (let step = 0; step < 14; step++) {
          // the code changes the document itself, and the canvas goes through the layout
          pick([doc, store])?.change(writer => {
            randomEdit(writer, `n${step}`, pick);
          });
          const { crossings, ...faults } = faultsOf(store);
          const where = `seed ${seed}, step ${step}`;
          expect(faults, where).toEqual(TIDY);
          const { entries } = store.getSnapshot();
          const stored = doc.getSnapshot().entries;
          for (const { id } of entries) {
            expect(inputsOf(entries, id, direction), where).toEqual(inputsOf(stored, id));
          }
          total.crossings += crossings;
          total.wires += wiresOn(entries, 't').length;
        }
        expect(state.isAutomatic).toBe(true);
      }
      // some remain, where the order of inputs leaves no choice
      expect(total.crossings / total.wires).toBeLessThan(0.02);
    }
  );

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

  it.each(DIRECTIONS)('draws a report without a crossing: %s', direction => {
    expect(faultsOf(tidy(REPORT, direction).store)).toEqual({ ...TIDY, crossings: 0 });
  });

  it.each(DIRECTIONS)('draws inputs in their order: %s', direction => {
    const listed = REPORT.map(e => (e.id === 'report' ? { ...e, order: ['plot', 'sort'] } : e));
    const { byId } = tidy(listed, direction).store.getSnapshot();
    const across = (id: string): number => Number(byId.get(id)?.[direction === 'down' ? 'x' : 'y']);
    expect(across('plot')).toBeLessThan(across('sort'));
    expect(across('group')).toBeLessThan(across('airlines'));
  });

  it('makes a chain a column, with the second table beside the step before its join', () => {
    const { byId } = tidy(REPORT, 'down').store.getSnapshot();
    const chain = ['flights', 'filter', 'group', 'join', 'typed', 'sort', 'report'];
    expect(new Set(chain.map(id => byId.get(id)?.['x'])).size).toBe(1);
    expect(byId.get('airlines')?.['y']).toBe(byId.get('group')?.['y']);
  });

  it.each(DIRECTIONS)('makes a separate branch the last input of an append: %s', direction => {
    const tables = ['a', 'b'].map((id, row) => node(id, 'read table', 70 * row, 'all'));
    const others = [node('all', 'append tables', 0), node('c', 'read table', -70)];
    const { doc, store } = tidy([...tables, ...others], direction);
    store.change(writer => {
      addWire(writer, { source: 'c', port: 0, target: 'all' });
    });
    expect(inputsOf(doc.getSnapshot().entries, 'all')).toEqual(['a', 'b', 'c']);
  });

  it('ends when a note is added, which stays where it was put, as the nodes do', () => {
    const { state, store } = tidy(REPORT);
    const before = placesOf(store);
    store.change(writer => {
      writer.add({ ...node('note', 'comment', 70), x: 333, y: -77, wires: [] });
    });
    expect(state.isAutomatic).toBe(false);
    expect(store.getSnapshot().byId.get('note')).toMatchObject({ x: 333, y: -77 });
    expect(placesOf(store)).toMatchObject(before);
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

describe('a downward flow in which a node was moved', () => {
  const TABLES = [
    node('a', 'read table', 0, 'all'),
    node('b', 'read table', 70, 'all'),
    node('all', 'append tables', 0, 'sort'),
    node('sort', 'sort rows', 0)
  ];
  const placeOf = (store: TidyStore, id: string): Point => {
    const { x, y } = store.getSnapshot().byId.get(id) as Entry;
    return { x: Number(x), y: Number(y) };
  };
  const move = (store: TidyStore, id: string, by: Point): void => {
    const { x, y } = placeOf(store, id);
    store.change(writer => {
      place(writer, new Map([[id, { x: x + by.x, y: y + by.y }]]), sizeOf);
    });
  };

  it('keeps its direction and its other positions, also in a wide view', () => {
    const { state, store } = tidy(TABLES, 'down');
    const [before, { x, y }] = [placesOf(store), placeOf(store, 'sort')];
    move(store, 'sort', { x: 10, y: 40 });
    store.measure({ direction: 'right' });
    expect(state).toEqual({ isAutomatic: false, direction: 'down' });
    expect(placesOf(store)).toEqual({ ...before, sort: [x + 10, y + 40] });
  });

  it.each([
    ['report', ['b', 'a']],
    ['append tables', ['a', 'b']]
  ])('is stored from left to right, and then %s reads %j', (type, inputs) => {
    const entries = TABLES.map(entry => (entry.id === 'all' ? { ...entry, type } : entry));
    const { doc, store } = tidy(entries, 'down');
    const stored = () => inputsOf(doc.getSnapshot().entries, 'all');
    move(store, 'a', { x: 0, y: 20 });
    expect([stored(), doc.getSnapshot().byId.get('all')?.['order']]).toEqual([
      ['a', 'b'],
      undefined
    ]);
    move(store, 'a', { x: 500, y: -40 });
    expect(stored()).toEqual(inputs);
  });

  it('makes room below for a node that goes into a wire', () => {
    const { store } = tidy(TABLES, 'down');
    move(store, 'a', { x: -10, y: 0 });
    const { x, y } = placeOf(store, 'all');
    store.change(writer => {
      writer.add({ ...node('new', 'sort rows', y), x });
      insertIntoWire(writer, 'new', { source: 'all', port: 0, target: 'sort' }, sizeOf);
    });
    expect([placeOf(store, 'new'), placeOf(store, 'sort')]).toEqual([
      { x, y: y + 70 },
      { x, y: y + 140 }
    ]);
  });

  it('leads a wire around a node in its column', () => {
    const box = { x: -80, y: 100, w: 160, h: 40 };
    const ends = { from: { x: 0, y: 40 }, to: { x: 0, y: 200 } };
    const route = detour(ends, 0.35, [{ box }], 'down');
    expect(route?.path).toMatch(/^M0,40.*L0,200$/);
    expect(Math.abs(route?.middle.x ?? 0)).toBeGreaterThan(80);
  });

  it.each<Entry>([
    { id: 'g', type: 'group', x: 34, y: 59, w: 212, h: 82 },
    { id: 's', type: 'subflow', in: [{ x: 50, y: 30, wires: [] }], status: { x: 70, y: 10 } }
  ])('gets back the geometry of a $type that it has stored', entry => {
    expect(turned(entry)).not.toEqual(entry);
    expect(turned(turned(entry))).toEqual(entry);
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
