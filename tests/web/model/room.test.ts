import { describe, expect, it } from 'vitest';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import {
  clearOf,
  insertIntoWire,
  keepClear
} from '../../../labextension/src/model/insertIntoWire.js';

const node = (id: string, x: number, y: number, ...wires: string[]) => ({
  ...{ id, type: 'change', z: 't', x, y, wires: [wires] }
});
const sizeOf = () => ({ width: 100, height: 40 });

/** Puts `new` into the wire from `a` to `b`, and returns where everything stands in its row. */
function dropped(...entries: unknown[]): Record<string, number> {
  const doc = new FlowDoc();
  doc.load(JSON.stringify([{ id: 't', type: 'tab' }, ...entries]));
  const wire = { source: 'a', port: 0, target: 'b' };
  doc.change(writer => {
    insertIntoWire(writer, 'new', wire, sizeOf);
  });
  const { entries: all } = doc.getSnapshot();
  return Object.fromEntries(all.slice(1).map(({ id, x }) => [id, Number(x)]));
}

describe('a node that goes into a short wire', () => {
  it('moves what follows, and itself off the node before it', () => {
    const row = [node('a', 100, 100, 'b'), node('b', 240, 100, 'c'), node('c', 400, 200)];
    expect(dropped(...row, node('new', 170, 100), node('x', 240, 300))).toEqual({
      ...{ a: 100, new: 230, b: 360, c: 520, x: 240 }
    });
  });

  it('moves nothing where there is room, in another row, and when the wire leads back', () => {
    const far = [node('a', 100, 100, 'b'), node('b', 500, 100), node('new', 300, 100)];
    expect(dropped(...far)).toEqual({ a: 100, b: 500, new: 300 });
    const below = [node('a', 100, 100, 'b'), node('b', 240, 300), node('new', 170, 200)];
    expect(dropped(...below)).toEqual({ a: 100, b: 240, new: 170 });
    const back = [node('a', 400, 100, 'b'), node('b', 100, 100), node('new', 250, 100)];
    expect(dropped(...back)).toEqual({ a: 400, b: 100, new: 250 });
  });

  it('leaves what stands before it, also when a wire leads there', () => {
    const circle = [node('a', 100, 100, 'b'), node('b', 240, 100, 'a'), node('new', 230, 100)];
    expect(dropped(...circle)).toEqual({ a: 100, b: 360, new: 230 });
  });
});

const places = (doc: FlowDoc): Record<string, unknown> =>
  Object.fromEntries(doc.getSnapshot().entries.map(({ id, x, y }) => [id, [x, y]]));

it('moves a widened node and its row to the right, and off an unrelated node', () => {
  const doc = new FlowDoc();
  const row = [node('a', 100, 100, 'wide'), node('wide', 240, 100, 'b'), node('b', 380, 100)];
  doc.load(JSON.stringify([...row, node('other', 300, 120)]));
  doc.change(writer => {
    keepClear(writer, 'wide', ({ id }) => ({ width: id === 'wide' ? 240 : 100, height: 40 }));
  });
  expect(places(doc)).toEqual({
    a: [100, 100],
    wide: [300, 200],
    b: [500, 100],
    other: [300, 120]
  });
});

it('moves pasted nodes down together', () => {
  const pasted = clearOf([node('c', 100, 100), node('d', 300, 100)], [node('b', 320, 110)], sizeOf);
  expect(pasted.map(({ y }) => y)).toEqual([150, 150]);
});

it('moves their merged row below ours, and lower rows with it', () => {
  const base = [node('start', 100, 100), node('low', 100, 300)];
  const doc = new FlowDoc();
  const theirs = [...base, node('one', 300, 100), node('two', 600, 100)];
  doc.merge(base, [...base, node('mine', 300, 100)], theirs);
  expect(places(doc)).toEqual({
    ...{ start: [100, 100], low: [100, 380], mine: [300, 100], one: [300, 180], two: [600, 180] }
  });
});
