import { describe, expect, it } from 'vitest';
import { addWire, removeWire } from '../../../labextension/src/model/commands.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import { parsePalette } from '../../../labextension/src/model/palette.js';
import { addPort } from '../../../labextension/src/model/ports.js';
import { checkWire, fitsAfter } from '../../../labextension/src/model/checkWire.js';
import { PALETTE_JSON } from '../samples.js';

const types = (...names: string[]) => ({ type: names });
const PALETTE = parsePalette([
  ...PALETTE_JSON,
  {
    ...{ type: 'read', inputs: 1, outputs: 1, defaults: { format: 'text' } },
    ports: {
      gives: { payload: { byField: 'format', cases: { text: types('string') } } }
    }
  },
  { type: 'link out', inputs: 1, outputs: 0, ports: { keeps: true } },
  { type: 'link in', inputs: 0, outputs: 1, ports: { keeps: true } },
  { type: 'junction', inputs: 1, outputs: 1, ports: { keeps: true } },
  { type: 'pass', inputs: 1, outputs: 1, ports: { keeps: true } },
  {
    ...{ type: 'frame', inputs: 1, outputs: 1, defaults: { property: 'payload' } },
    ports: { accepts: { '=property': types('array', 'table') } }
  }
]);

const at = (id: string, type: string, ...wires: string[][]) => ({
  ...{ id, type, z: 't', x: 0, y: 0, wires }
});

function flow(...entries: unknown[]) {
  const doc = new FlowDoc();
  doc.load(JSON.stringify([{ id: 't', type: 'tab' }, ...entries]));
  const check = (source: string, target: string, port = 0) =>
    checkWire({ source, port, target }, doc.getSnapshot().byId, PALETTE);
  return { doc, check };
}

describe('a wire', () => {
  it('is refused where there is no port, or where it is already', () => {
    const { check } = flow(at('a', 'inject', ['b']), at('b', 'debug'));
    expect(check('a', 'b')).toEqual({ allowed: false, reason: 'This wire already exists.' });
    expect(check('b', 'a')).toMatchObject({ allowed: false, reason: /no input/ });
  });

  it('is refused when it brings what the target cannot take, with both types named', () => {
    const { check } = flow(at('r', 'read', ['p']), at('p', 'pass', []), at('f', 'frame', []));
    const refused = check('p', 'f');
    expect(refused.allowed).toBe(false);
    expect(!refused.allowed && refused.reason).toMatch(
      /payload as string, but the input requires array or table/
    );
  });

  it('is allowed when a type is not known, or depends on a field that says otherwise', () => {
    const { check } = flow(
      { ...at('r', 'read', []), format: 'other' },
      at('u', 'alien', []),
      { ...at('f', 'frame', []), property: 'other' },
      at('g', 'frame', [])
    );
    expect([check('r', 'g').allowed, check('r', 'f').allowed]).toEqual([true, true]);
  });

  it('from several sources is refused only when none of them fits', () => {
    const { check } = flow(
      at('r', 'read', ['p']),
      at('s', 'inject', ['p']),
      at('p', 'pass', []),
      at('f', 'frame', [])
    );
    expect(check('p', 'f').allowed).toBe(true);
  });

  it('is checked through links, junctions and subflows, instances in instances too', () => {
    const inner = (id: string, type: string, z: string, ...wires: string[][]) => ({
      ...at(id, type, ...wires),
      z
    });
    const port = (...ids: string[]) => [{ x: 0, y: 0, wires: ids.map(id => ({ id, port: 0 })) }];
    const { check } = flow(
      { id: 's', type: 'subflow', name: 'S', in: port('sp'), out: port('sp') },
      inner('sp', 'pass', 's', []),
      { id: 'o', type: 'subflow', name: 'Outer', in: port('so'), out: port('so') },
      inner('so', 'subflow:s', 'o', []),
      { id: 'e', type: 'subflow', name: 'End', in: port('ef'), out: [] },
      inner('ef', 'frame', 'e', []),
      at('r', 'read', ['i'], ['lo']),
      at('i', 'subflow:o', []),
      { ...at('lo', 'link out'), links: ['li'] },
      { ...at('li', 'link in', []), links: ['lo'] },
      at('j', 'junction', ['f']),
      at('f', 'frame', []),
      at('n', 'subflow:e')
    );
    const reason = (source: string, target: string): string => {
      const found = check(source, target);
      return found.allowed ? '' : found.reason;
    };
    expect(reason('i', 'f')).toMatch(/“frame” does not accept .*payload as string, but/);
    expect(reason('li', 'f')).toMatch(/payload as string/);
    expect(reason('r', 'j')).toMatch(/payload as string, which is passed on to “frame”/);
    expect(reason('r', 'n')).toMatch(/does not accept .* passed on to “frame”/);
  });

  it('in the void offers only types that fit', () => {
    const { doc } = flow(at('r', 'read', []));
    const { byId } = doc.getSnapshot();
    const offered = [...PALETTE.values()].filter(type =>
      fitsAfter(type, { node: 'r', port: 0 }, byId, PALETTE)
    );
    expect(offered.map(({ type }) => type)).not.toContain('frame');
    expect(offered).toHaveLength(PALETTE.size - 3); // nor inject and link in, which take nothing
  });
});

describe('a wire at a port of a subflow', () => {
  const inside = () => {
    const made = flow(
      { id: 's', type: 'subflow', name: 'S', in: [], out: [] },
      {
        ...at('n', 'pass', []),
        z: 's'
      }
    );
    made.doc.change(writer => {
      addPort(writer, 's', 'in');
      addPort(writer, 's', 'out');
    });
    return made;
  };

  it('is kept in the definition as Node-RED does, and taken away again', () => {
    const { doc, check } = inside();
    expect(check('s:in:0', 'n').allowed).toBe(true);
    const wires = [
      { source: 's:in:0', port: 0, target: 'n' },
      { source: 'n', port: 0, target: 's:out:0' },
      { source: 's:in:0', port: 0, target: 's:out:0' }
    ];
    doc.change(writer => {
      for (const wire of wires) addWire(writer, wire);
    });
    const definition = doc.getSnapshot().byId.get('s');
    expect(definition?.['in']).toMatchObject([{ wires: [{ id: 'n' }] }]);
    expect(definition?.['out']).toMatchObject([
      {
        wires: [
          { id: 'n', port: 0 },
          { id: 's', port: 0 }
        ]
      }
    ]);
    expect(wires.map(({ source, target }) => check(source, target).allowed)).toEqual([
      false,
      false,
      false
    ]);
    doc.change(writer => {
      for (const wire of wires) removeWire(writer, wire);
    });
    expect(doc.getSnapshot().byId.get('s')).toMatchObject({
      in: [{ wires: [] }],
      out: [{ wires: [] }]
    });
  });

  it('does not begin at an output', () => {
    const { check } = inside();
    expect(check('s:out:0', 'n').allowed).toBe(false);
    expect(check('n', 's:in:0').allowed).toBe(false);
  });
});
