import { beforeEach, describe, expect, it } from 'vitest';
import type { Entry } from '../../../labextension/src/model/entry.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import {
  addToGroup,
  dissolveGroups,
  makeGroup,
  mergeGroups,
  removeFromGroup,
  withWholeGroups
} from '../../../labextension/src/model/groups.js';
import { place, regroup, shifted, framesOf } from '../../../labextension/src/model/move.js';
import { Refusal } from '../../../labextension/src/model/refusal.js';

const sizeOf = () => ({ width: 100, height: 40 });
const node = (id: string, x: number, y: number): Entry => ({
  ...{ id, type: 'debug', z: 't', x, y, wires: [] }
});

let doc: FlowDoc;
const entry = (id: string) => doc.getSnapshot().byId.get(id);
const change = (command: Parameters<FlowDoc['change']>[0]) => {
  doc.change(command);
};
const group = (...ids: string[]): string => {
  let made = '';
  change(writer => {
    made = makeGroup(writer, new Set(ids), sizeOf);
  });
  return made;
};

beforeEach(() => {
  doc = new FlowDoc();
  const nodes = [node('a', 100, 100), node('b', 300, 100), node('c', 300, 200)];
  doc.load(JSON.stringify([{ id: 't', type: 'tab' }, ...nodes]));
});

describe('a group', () => {
  it('frames its members as Node-RED writes it: both sides name each other', () => {
    const id = group('a', 'b');
    expect(entry(id)).toMatchObject({ type: 'group', z: 't', nodes: ['a', 'b'] });
    expect(entry(id)).toMatchObject({ x: 20, y: 50, w: 360, h: 100 });
    expect([entry('a')?.['g'], entry('c')?.['g']]).toEqual([id, undefined]);
  });

  it('nests: a group of a group and a node holds both', () => {
    const inner = group('a', 'b');
    const outer = group(inner, 'c');
    expect(entry(outer)).toMatchObject({ nodes: [inner, 'c'] });
    expect(entry(inner)).toMatchObject({ g: outer });
    expect(entry('a')).toMatchObject({ g: inner });
  });

  it('of members of one group stands inside that group', () => {
    const outer = group('a', 'b', 'c');
    const inner = group('a', 'b');
    expect(entry(inner)).toMatchObject({ g: outer, nodes: ['a', 'b'] });
    expect(entry(outer)).toMatchObject({ nodes: ['c', inner] });
  });

  it('is refused for nodes of several groups, and nothing is written', () => {
    group('a');
    const before = doc.text();
    expect(() => group('a', 'c')).toThrow(Refusal);
    expect(doc.text()).toBe(before);
  });

  it('gives its members to the group around it when it is dissolved', () => {
    const outer = group('a', 'b', 'c');
    const inner = group('a', 'b');
    change(writer => {
      expect(dissolveGroups(writer, [inner])).toEqual(['a', 'b']);
    });
    expect(entry(inner)).toBeUndefined();
    expect(entry(outer)).toMatchObject({ nodes: ['c', 'a', 'b'] });
    expect(entry('a')).toMatchObject({ g: outer });
  });

  it('takes in and lets go of nodes, and follows them; the last one takes the group with it', () => {
    const id = group('a');
    change(writer => {
      addToGroup(writer, id, new Set(['c']), sizeOf);
    });
    expect(entry(id)).toMatchObject({ nodes: ['a', 'c'], w: 360, h: 200 });
    change(writer => {
      removeFromGroup(writer, new Set(['a', 'c']), sizeOf);
    });
    expect(entry(id)).toBeUndefined();
    expect(entry('a')).not.toHaveProperty('g');
  });

  it('cannot be put into itself', () => {
    const inner = group('a');
    const outer = group(inner);
    change(writer => {
      addToGroup(writer, inner, new Set([outer]), sizeOf);
    });
    expect(entry(outer)).toMatchObject({ nodes: [inner] });
    expect(entry(outer)).not.toHaveProperty('g');
  });

  it('merges with others: environment joined, name and style of the first', () => {
    const first = group('a');
    const second = group('b');
    change(writer => {
      writer.update(first, { name: 'one', env: [{ name: 'A', type: 'str', value: '1' }] });
      writer.update(second, { env: [{ name: 'B', type: 'str', value: '2' }] });
    });
    let merged = '';
    change(writer => {
      merged = mergeGroups(writer, new Set([first, second, 'c']), sizeOf);
    });
    expect(entry(merged)).toMatchObject({ name: 'one', nodes: ['a', 'b', 'c'] });
    expect(entry(merged)?.['env']).toMatchObject([{ name: 'A' }, { name: 'B' }]);
    expect([entry(first), entry(second)]).toEqual([undefined, undefined]);
  });

  it('counts as selected when all of its members are', () => {
    const inner = group('a', 'b');
    const outer = group(inner);
    const { entries } = doc.getSnapshot();
    expect(withWholeGroups(new Set(['a', 'b']), entries)).toEqual(
      new Set(['a', 'b', inner, outer])
    );
    expect(withWholeGroups(new Set(['a']), entries)).toEqual(new Set(['a']));
  });
});

describe('moving', () => {
  const drop = (id: string, x: number, y: number): void => {
    const frames = framesOf(doc.getSnapshot().entries, 't', sizeOf);
    change(writer => {
      place(writer, new Map([[id, { x, y }]]), sizeOf);
      regroup(writer, new Set([id]), frames, sizeOf);
    });
  };

  it('a group moves all that is in it', () => {
    const inner = group('a', 'b');
    const outer = group(inner);
    const { byId } = doc.getSnapshot();
    const places = shifted([byId.get(outer) as Entry], byId, { x: 10, y: 20 });
    change(writer => {
      place(writer, places, sizeOf);
    });
    expect(entry('a')).toMatchObject({ x: 110, y: 120 });
    expect(entry(inner)).toMatchObject({ x: 30, y: 70, w: 360 });
  });

  it('a member that moves a little beyond the frame widens it', () => {
    const id = group('a', 'b');
    drop('b', 420, 100);
    expect(entry('b')).toMatchObject({ g: id });
    expect(entry(id)).toMatchObject({ x: 20, w: 480 });
  });

  it('a member dropped clear of the frame leaves, a node dropped on it joins', () => {
    const id = group('a', 'b');
    drop('b', 700, 400);
    expect(entry('b')).not.toHaveProperty('g');
    expect(entry(id)).toMatchObject({ nodes: ['a'], w: 160 });
    drop('c', 120, 100);
    expect(entry('c')).toMatchObject({ g: id });
  });
});
