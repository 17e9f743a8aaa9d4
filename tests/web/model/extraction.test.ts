import { beforeEach, describe, expect, it } from 'vitest';
import { removeEntries } from '../../../labextension/src/model/commands.js';
import type { Entry, Json } from '../../../labextension/src/model/entry.js';
import { inlineSubflow, makeSubflow } from '../../../labextension/src/model/extractSubflow.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import { makeGroup } from '../../../labextension/src/model/groups.js';
import { Refusal } from '../../../labextension/src/model/refusal.js';
import { removeSubflow } from '../../../labextension/src/model/subflows.js';

const sizeOf = () => ({ width: 100, height: 40 });
const node = (id: string, x: number, y: number, ...wires: string[][]): Entry => ({
  ...{ id, type: 'change', z: 't', x, y, wires }
});

/** a -> b -> c -> d, and b -> e. */
const CHAIN = [
  node('a', 100, 100, ['b']),
  node('b', 300, 100, ['c', 'e']),
  node('c', 500, 100, ['d']),
  node('d', 700, 100, []),
  node('e', 500, 200, [])
];

let doc: FlowDoc;
const entry = (id: string) => doc.getSnapshot().byId.get(id);
const load = (entries: readonly unknown[]): void => {
  doc = new FlowDoc();
  doc.load(JSON.stringify([{ id: 't', type: 'tab' }, ...entries]));
};
const make = (...ids: string[]) => {
  let made = { definition: '', instance: '' };
  doc.change(writer => {
    made = makeSubflow(writer, new Set(ids), sizeOf);
  });
  return made;
};

beforeEach(() => {
  load(CHAIN);
});

describe('a subflow of a selection', () => {
  it('is wired as the nodes were: one input, an output per port that leads out', () => {
    const { definition, instance } = make('b', 'c');
    expect(entry('a')?.['wires']).toEqual([[instance]]);
    expect(entry(instance)).toMatchObject({ type: `subflow:${definition}`, z: 't' });
    expect(entry(instance)?.['wires']).toEqual([['e'], ['d']]);
    expect(entry(definition)).toMatchObject({
      name: 'Subflow 1',
      in: [{ wires: [{ id: 'b' }] }],
      out: [{ wires: [{ id: 'b', port: 0 }] }, { wires: [{ id: 'c', port: 0 }] }]
    });
    expect(entry('b')).toMatchObject({ z: definition, wires: [['c']] });
    expect(entry('c')).toMatchObject({ z: definition, wires: [[]] });
  });

  it('has its ports beside all that it holds, none upon another', () => {
    load([node('s', 300, 100, ['d'], ['e'], ['f']), ...CHAIN.slice(3), node('f', 700, 300, [])]);
    const { definition } = make('s');
    const places = (entry(definition)?.['out'] as { x: number; y: number }[]).map(({ x, y }) => [
      x,
      y
    ]);
    const [first = []] = places;
    const [x = 0, y = 0] = first;
    expect(places).toEqual([
      [x, y],
      [x, y + 50],
      [x, y + 100]
    ]);
  });

  it('takes groups along and stands in the group that its nodes stood in', () => {
    let outer = '';
    doc.change(writer => {
      outer = makeGroup(writer, new Set(['b', 'c', 'd']), sizeOf);
    });
    const { definition, instance } = make('b', 'c');
    expect(entry(outer)).toMatchObject({ nodes: ['d', instance] });
    expect(entry(instance)).toMatchObject({ g: outer });
    expect(entry('b')).not.toHaveProperty('g');
    expect(entry('b')).toMatchObject({ z: definition });
  });

  it('is refused when wires from different places enter at different nodes', () => {
    const before = doc.text();
    expect(() => make('b', 'd')).toThrow(/one input/);
    expect(doc.text()).toBe(before);
  });

  it('may be entered at two nodes by the same wire', () => {
    const { definition } = make('c', 'e');
    expect(entry(definition)?.['in']).toMatchObject([{ wires: [{ id: 'c' }, { id: 'e' }] }]);
    expect((entry('b')?.['wires'] as Json[][])[0]).toHaveLength(1);
  });

  it('is refused when a link leads out of the selection', () => {
    const out = { id: 'o', type: 'link out', z: 't', name: 'to i', links: ['i'], x: 1, y: 1 };
    const into = { id: 'i', type: 'link in', z: 't', links: ['o'], x: 1, y: 1, wires: [[]] };
    load([...CHAIN, { ...out, wires: [] }, into]);
    expect(() => make('o')).toThrow(Refusal);
    expect(() => make('o', 'i')).not.toThrow();
  });

  it('keeps catch nodes listening: inside to what is inside, outside to the instance', () => {
    const scoped = (id: string): Entry => ({ ...node(id, 0, 0, []), scope: ['b', 'd'] });
    load([...CHAIN, scoped('in'), scoped('out')]);
    const { instance } = make('b', 'c', 'in');
    expect(entry('in')?.['scope']).toEqual(['b']);
    expect(entry('out')?.['scope']).toEqual(['d', instance]);
  });

  it('is one step of undo', () => {
    const before = doc.text();
    make('b', 'c');
    doc.undo();
    expect(doc.text()).toBe(before);
  });
});

describe('an instance', () => {
  it('becomes nodes again, wired as before, in a group with its environment', () => {
    const { definition, instance } = make('b', 'c');
    doc.change(writer => {
      writer.update(definition, { env: [{ name: 'UNIT', type: 'str', value: 'C' }] });
      writer.update(instance, { env: [{ name: 'UNIT', type: 'str', value: 'K' }], name: 'Two' });
      inlineSubflow(writer, instance, sizeOf);
    });
    const { entries } = doc.getSnapshot();
    const fresh = entries.filter(
      ({ type, z, id }) => type === 'change' && z === 't' && id.length > 1
    );
    const group = entries.find(({ type }) => type === 'group');
    expect(fresh).toHaveLength(2);
    expect(group).toMatchObject({ name: 'Two', env: [{ name: 'UNIT', value: 'K' }] });
    const [b, c] = fresh;
    expect(entry('a')?.['wires']).toEqual([[b?.id]]);
    expect(b?.['wires']).toEqual([[c?.id, 'e']]);
    expect(c?.['wires']).toEqual([['d']]);
    expect(entry(instance)).toBeUndefined();
    expect(entry('b')).toMatchObject({ z: definition });
  });

  it('is heard by who heard the instance, when it becomes nodes', () => {
    const { instance } = make('b', 'c');
    doc.change(writer => {
      writer.add({ ...node('h', 0, 0, []), type: 'catch', scope: ['a', instance] });
      inlineSubflow(writer, instance, sizeOf);
    });
    const nodes = doc.getSnapshot().entries.filter(({ id, z }) => z === 't' && id.length > 1);
    const fresh = nodes.flatMap(({ id, type }) => (type === 'change' ? [id] : []));
    expect(entry('h')?.['scope']).toEqual(['a', ...fresh]);
  });

  it('hands through what its subflow wires from the input straight to an output', () => {
    const { definition, instance } = make('b', 'c');
    doc.change(writer => {
      writer.update(definition, { out: [{ x: 1, y: 1, wires: [{ id: definition, port: 0 }] }] });
      writer.update(instance, { wires: [['d']] });
      inlineSubflow(writer, instance, sizeOf);
    });
    expect((entry('a')?.['wires'] as string[][])[0]).toContain('d');
  });
});

describe('a subflow that goes', () => {
  it('takes its nodes and its instances along', () => {
    const { definition } = make('b', 'c');
    doc.change(writer => {
      removeSubflow(writer, definition, sizeOf);
    });
    expect(doc.getSnapshot().entries.map(({ id }) => id)).toEqual(['t', 'a', 'd', 'e']);
    expect(entry('a')?.['wires']).toEqual([[]]);
  });

  it('loses an output, and its instances the wires there, when the output is removed', () => {
    const { definition, instance } = make('b', 'c');
    doc.change(writer => {
      removeEntries(writer, new Set([`${definition}:out:0`]));
    });
    expect(entry(definition)?.['out']).toMatchObject([{ wires: [{ id: 'c' }] }]);
    expect(entry(instance)?.['wires']).toEqual([['d']]);
  });

  it('forgets a node that is removed from its inside', () => {
    const { definition } = make('b', 'c');
    doc.change(writer => {
      removeEntries(writer, new Set(['b']));
    });
    expect(entry(definition)).toMatchObject({ in: [{ wires: [] }] });
  });
});
