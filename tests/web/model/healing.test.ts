import { describe, expect, it } from 'vitest';
import { encloses, intersection } from '../../../labextension/src/canvas/stroke/geometry.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import {
  addJunctions,
  detachNodes,
  isUnwired,
  linkedWith
} from '../../../labextension/src/model/rewire.js';

const node = (id: string, ...wires: string[][]) => ({
  ...{ id, type: 'change', z: 't', x: 0, y: 0, wires }
});

function flow(...entries: unknown[]) {
  const doc = new FlowDoc();
  doc.load(JSON.stringify([{ id: 't', type: 'tab' }, ...entries]));
  return { doc, wires: (id: string) => doc.getSnapshot().byId.get(id)?.['wires'] };
}

describe('nodes taken out of their wires', () => {
  it('leave what came to them going on to what followed them', () => {
    const { doc, wires } = flow(
      node('a', ['b']),
      node('b', ['c'], ['d']),
      node('c', ['e']),
      node('d'),
      node('e')
    );
    doc.change(writer => {
      detachNodes(writer, new Set(['b', 'c']), 't');
    });
    expect(wires('a')).toEqual([['d', 'e']]);
    expect(wires('b')).toEqual([['c'], []]);
    expect(wires('c')).toEqual([[]]);
  });

  it('join only what a way through them joined', () => {
    const { doc, wires } = flow(node('a', ['b']), node('b', []), node('c', ['d']), node('d'));
    doc.change(writer => {
      detachNodes(writer, new Set(['b', 'c']), 't');
    });
    expect(wires('a')).toEqual([[]]);
  });

  it('join the input of a subflow with its output', () => {
    const ports = {
      in: [{ x: 0, y: 0, wires: [{ id: 'n' }] }],
      out: [{ x: 0, y: 0, wires: [{ id: 'n', port: 0 }] }]
    };
    const { doc } = flow({ id: 's', type: 'subflow', ...ports }, { ...node('n', []), z: 's' });
    doc.change(writer => {
      detachNodes(writer, new Set(['n']), 's');
    });
    expect(doc.getSnapshot().byId.get('s')).toMatchObject({
      in: [{ wires: [] }],
      out: [{ wires: [{ id: 's', port: 0 }] }]
    });
  });

  it('are loose when no wire touches them', () => {
    const wires = [{ source: 'a', port: 0, target: 'b' }];
    expect([isUnwired('a', wires), isUnwired('b', wires), isUnwired('c', wires)]).toEqual([
      false,
      false,
      true
    ]);
  });
});

describe('junctions', () => {
  const cut = (source: string, target: string, x: number, y: number) => ({
    ...{ wire: { source, port: 0, target }, at: { x, y } }
  });

  it('gather the wires of one output, as Node-RED writes them', () => {
    const { doc, wires } = flow(node('a', ['b', 'c']), node('b'), node('c'));
    let made: string[] = [];
    doc.change(writer => {
      made = addJunctions(writer, [cut('a', 'b', 100, 40), cut('a', 'c', 100, 80)], 't');
    });
    const [id = ''] = made;
    expect(made).toHaveLength(1);
    expect(doc.getSnapshot().byId.get(id)).toEqual({
      ...{ id, type: 'junction', z: 't', x: 100, y: 60, wires: [['b', 'c']] }
    });
    expect(wires('a')).toEqual([[id]]);
  });

  it('gather the wires to one target, and stand in the group of both ends', () => {
    const inGroup = (id: string, ...wires: string[][]) => ({ ...node(id, ...wires), g: 'g' });
    const group = { id: 'g', type: 'group', z: 't', nodes: ['a', 'b', 'c'] };
    const { doc, wires } = flow(inGroup('a', ['c']), inGroup('b', ['c']), inGroup('c'), group);
    let made: string[] = [];
    doc.change(writer => {
      made = addJunctions(writer, [cut('a', 'c', 0, 0), cut('b', 'c', 0, 0)], 't');
    });
    expect([wires('a'), wires('b')]).toEqual([[made], [made]]);
    expect(doc.getSnapshot().byId.get('g')).toMatchObject({ nodes: ['a', 'b', 'c', ...made] });
  });
});

describe('links', () => {
  it('are found from both ends, whichever of them declares the link', () => {
    const out = { ...node('o'), type: 'link out', links: ['i'] };
    const into = { ...node('i'), type: 'link in', links: [] };
    const other = { ...node('p'), type: 'link in', links: ['o'] };
    const entries = [out, into, other];
    expect(linkedWith(out, entries).map(({ id }) => id)).toEqual(['i', 'p']);
    expect(linkedWith(into, entries).map(({ id }) => id)).toEqual(['o']);
  });
});

describe('a line drawn across the canvas', () => {
  it('meets another one, or not', () => {
    const wire = [
      { x: 0, y: 0 },
      { x: 50, y: 0 },
      { x: 100, y: 50 }
    ];
    expect(
      intersection(
        [
          { x: 25, y: -10 },
          { x: 25, y: 10 }
        ],
        wire
      )
    ).toEqual({ x: 25, y: 0 });
    expect(
      intersection(
        [
          { x: 25, y: 5 },
          { x: 25, y: 10 }
        ],
        wire
      )
    ).toBeNull();
  });

  it('encloses what is within it', () => {
    const square = [
      { x: 0, y: 0 },
      { x: 100, y: 0 },
      { x: 100, y: 100 },
      { x: 0, y: 100 }
    ];
    expect([encloses(square, { x: 50, y: 50 }), encloses(square, { x: 150, y: 50 })]).toEqual([
      true,
      false
    ]);
  });
});
