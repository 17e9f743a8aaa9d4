import { describe, expect, it } from 'vitest';
import { newEntry } from '../../../labextension/src/model/commands.js';
import { arrangeGroups } from '../../../labextension/src/model/groupLayout.js';
import { boxOf, frameOf } from '../../../labextension/src/model/groups.js';
import { copies } from '../../../labextension/src/model/copy.js';
import type { Entry } from '../../../labextension/src/model/entry.js';
import { categories, countOutputs, parsePalette } from '../../../labextension/src/model/palette.js';
import { checkWire } from '../../../labextension/src/model/checkWire.js';
import { ENTRIES, PALETTE } from '../samples.js';

const BY_ID: ReadonlyMap<string, Entry> = new Map(ENTRIES.map(entry => [entry.id, entry]));

describe('the palette', () => {
  it('leaves out what is no node type and mends what is odd', () => {
    const found = parsePalette([5, {}, { type: 'x', color: 'red', outputs: -1 }]);
    expect([...found.keys()]).toEqual(['x']);
    expect(found.get('x')).toMatchObject({ color: '#cccccc', outputs: 0, inputs: 1, label: 'x' });
    expect(parsePalette('nonsense').size).toBe(0);
  });

  it('reuses the schemas of types that have not changed', () => {
    const read = (label: string) => [
      { type: 'x', schema: { properties: {} } },
      { type: 'y', label }
    ];
    const before = parsePalette(read('old'));
    const after = parsePalette(read('new'), before);
    expect(after.get('x')?.schema).toBe(before.get('x')?.schema);
    expect(after.get('y')?.label).toBe('new');
  });

  it('begins with what flows begin and end with', () => {
    const types = [
      { type: 'catch' },
      { type: 'debug', button: 'toggle' },
      { type: 'inject', button: 'press' }
    ];
    expect([...parsePalette(types).keys()]).toEqual(['inject', 'debug', 'catch']);
  });

  it('begins with the categories that the flow uses, and a category with its sources', () => {
    const palette = parsePalette([
      { type: 'inject', category: 'common' },
      { type: 'chat', category: 'ai' },
      { type: 'plot', category: 'data', tags: ['output'] },
      { type: 'sort rows', category: 'data' },
      { type: 'read table', category: 'data', tags: ['input'] }
    ]);
    const order = (...types: string[]) =>
      categories(
        palette,
        types.map(type => ({ id: type, type }))
      ).flatMap(category => category.types.map(({ type }) => type));
    const data = ['read table', 'sort rows', 'plot'];
    expect(order('inject')).toEqual(['inject', ...data, 'chat']);
    expect(order('inject', 'inject', 'read table')).toEqual([...data, 'inject', 'chat']);
    expect(order('chat', 'chat', 'plot')).toEqual(['chat', ...data, 'inject']);
  });

  it('counts ports by number, by a field and by the length of a list', () => {
    const entry = { id: 's', type: 'x', n: '3', rules: [1, 2] };
    const type = PALETTE.get('switch');
    if (!type) throw new Error('no switch');
    expect(countOutputs(entry, type)).toBe(2);
    expect(countOutputs(entry, { ...type, outputs: { field: 'n', by: 'value' } })).toBe(3);
    expect(countOutputs(entry, { ...type, outputs: { field: 'none', by: 'value' } })).toBe(1);
    expect(countOutputs({ ...entry, wires: [[], []] }, undefined)).toBe(2);
  });

  it('makes new entries with defaults and one list of wires per port', () => {
    const type = PALETTE.get('switch');
    if (!type) throw new Error('no switch');
    expect(newEntry(type, 't', { x: 10.4, y: 20 })).toMatchObject({
      type: 'switch',
      z: 't',
      x: 10,
      y: 20,
      wires: [[]]
    });
  });
});

describe('a wire', () => {
  const check = (source: string, port: number, target: string) =>
    checkWire({ source, port, target }, BY_ID, PALETTE);

  it('is refused with the reason', () => {
    expect(check('b', 0, 'a')).toMatchObject({
      allowed: false,
      reason: expect.stringMatching(/no input/) as string
    });
    expect(check('a', 0, 'b')).toMatchObject({
      allowed: false,
      reason: expect.stringMatching(/already exists/) as string
    });
    expect(check('a', 1, 'b')).toMatchObject({
      allowed: false,
      reason: expect.stringMatching(/Output 2 does not exist/) as string
    });
    expect(check('a', 0, 'gone')).toMatchObject({
      allowed: false,
      reason: expect.stringMatching(/no longer exists/) as string
    });
  });

  it('to the node itself is allowed with a warning', () => {
    const loop = new Map<string, Entry>([['s', { id: 's', type: 'switch', rules: [{}] }]]);
    expect(checkWire({ source: 's', port: 0, target: 's' }, loop, PALETTE)).toMatchObject({
      allowed: true,
      warning: expect.stringMatching(/wired to itself/) as string
    });
  });
});

describe('copies', () => {
  it('get new ids, follow wires among themselves and lose the others', () => {
    const [a, b] = copies(ENTRIES.slice(1), 'other', { x: 20, y: 20 });
    expect(a?.id).not.toBe('a');
    expect(a).toMatchObject({ wires: [[b?.id]], z: 'other', x: 120 });
    const [alone] = copies(ENTRIES.slice(1, 2), 't', { x: 0, y: 0 });
    expect(alone).toMatchObject({ wires: [[]] });
  });

  it('keep links to nodes that stay, as in Node-RED, but not into subflows', () => {
    const flow: Entry[] = [
      { id: 't', type: 'tab' },
      { id: 'u', type: 'tab' },
      { id: 's', type: 'subflow' },
      { id: 'in', type: 'link in', z: 'u', links: [] },
      { id: 'deep', type: 'link in', z: 's', links: [] }
    ];
    const byId = new Map(flow.map(each => [each.id, each]));
    const links = ['in', 'deep', 'gone'];
    const copied = (type: string, tab: string) =>
      copies([{ id: 'o', type, z: 't', links }], tab, { x: 0, y: 0 }, byId)[0]?.['links'];
    expect(copied('link out', 't')).toEqual(['in']);
    expect(copied('link out', 's')).toEqual(['deep']);
    expect(copied('link call', 's')).toEqual(['in', 'deep']);
  });

  it('are not marked to have the secrets, which are kept for the original alone', () => {
    const vgd = { secrets: ['password'], icon: 'x' };
    const [first, second] = copies(
      [
        { id: 'a', type: 'ask', vgd },
        { id: 'b', type: 'ask', vgd: { secrets: ['password'] } }
      ],
      't',
      { x: 0, y: 0 }
    );
    expect(first?.['vgd']).toEqual({ icon: 'x' });
    expect(second).not.toHaveProperty('vgd');
  });
});

describe('the automatic layout', () => {
  it('keeps frames of groups clear of what is not in them', () => {
    const node = (id: string, g: string, to: string[] = []): Entry => {
      return { id, type: 'debug', ...(g ? { g } : {}), wires: [to] };
    };
    const nodes = [node('a', '', ['c']), node('b', 'in'), node('c', 'out'), node('d', '')];
    const groups: Entry[] = [
      { id: 'out', type: 'group', name: 'Outer', nodes: ['c', 'in'] },
      { id: 'in', type: 'group', g: 'out', nodes: ['b'] }
    ];
    const sizeOf = () => ({ width: 100, height: 40 });
    const places = arrangeGroups({ nodes, groups, sizeOf });
    const at = (id: string): Entry => ({ id, type: '', ...places.get(id) });
    const inner = { ...groups[1], ...frameOf(groups[1] as Entry, [at('b')], sizeOf) } as Entry;
    const frame = frameOf(groups[0] as Entry, [at('c'), inner], sizeOf);
    for (const box of [boxOf(at('a'), sizeOf), boxOf(at('d'), sizeOf)]) {
      const across = box.x < frame.x + frame.w && frame.x < box.x + box.w;
      const down = box.y < frame.y + frame.h && frame.y < box.y + box.h;
      expect(across && down).toBe(false);
    }
    expect(frame.x).toBeGreaterThan(places.get('a')?.x ?? 0); // the wire leads to the right
  });

  it('puts a target to the right of its source, without overlap', () => {
    const sizeOf = () => ({ width: 120, height: 36 });
    const places = arrangeGroups({ nodes: ENTRIES.slice(1), groups: [], sizeOf });
    const a = places.get('a');
    const b = places.get('b');
    expect((b?.x ?? 0) - (a?.x ?? 0)).toBeGreaterThanOrEqual(120);
    expect(a?.y).toBe(b?.y);
  });
});
