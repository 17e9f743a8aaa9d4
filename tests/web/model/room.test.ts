import { describe, expect, it } from 'vitest';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import { insertIntoWire } from '../../../labextension/src/model/insertIntoWire.js';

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
