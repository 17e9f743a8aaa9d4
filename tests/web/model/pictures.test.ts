import { describe, expect, it } from 'vitest';
import { placePreviews } from '../../../labextension/src/canvas/stage/previews.js';
import type { CanvasNode } from '../../../labextension/src/canvas/elements.js';
import { arrangeGroups } from '../../../labextension/src/model/groupLayout.js';
import { detour } from '../../../labextension/src/model/detour.js';
import type { Entry } from '../../../labextension/src/model/entry.js';
import { boxOf } from '../../../labextension/src/model/groups.js';
import { arrange } from '../../../labextension/src/model/layout.js';
import { isClear, NO_FOOTER, PREVIEW } from '../../../labextension/src/model/previewSpace.js';

const sizeOf = () => ({ width: 100, height: 40 });

describe('pictures below nodes', () => {
  it('have room in the automatic layout, also below a group', () => {
    const node = (id: string, type: string, to: string[], g = ''): Entry => {
      return { id, type, wires: [to], ...(g ? { g } : {}) };
    };
    const nodes = [
      node('start', 'inject', ['one', 'two', 'three']),
      ...[node('one', 'plot', ['end'], 'g'), node('two', 'plot', []), node('three', 'debug', [])],
      node('end', 'debug', [])
    ];
    const groups: Entry[] = [{ id: 'g', type: 'group', name: 'Group', nodes: ['one'] }];
    const footerOf = ({ type }: Entry) => (type === 'plot' ? PREVIEW : NO_FOOTER);
    const places = arrangeGroups({ nodes, groups, sizeOf, footerOf, arrange });
    const boxes = nodes.map(entry => boxOf({ ...entry, ...places.get(entry.id) }, sizeOf));
    for (const plot of [1, 2]) {
      const { x = 0, y = 0, h = 0 } = boxes[plot] ?? {};
      const picture = { x, y: y + h, w: PREVIEW.width, h: PREVIEW.height };
      expect(isClear(picture, boxes)).toBe(true);
    }
    expect(places.get('start')?.x).toBeLessThan(places.get('one')?.x ?? 0);
  });

  it('stand above where something stands below, and are folded where neither is free', () => {
    const at = (id: string, y: number) =>
      ({ id, type: 'flow', position: { x: 0, y }, ...sizeOf() }) as unknown as CanvasNode;
    const side = (...others: number[]) =>
      placePreviews([at('plot', 0), ...others.map(y => at(String(y), y))], new Set(['plot']))[0]
        ?.side;
    expect([side(), side(300), side(90), side(90, -90)]).toEqual([
      'below',
      'below',
      'above',
      'none'
    ]);
  });

  it('are gone around by wires that would run under them', () => {
    const box = { x: 100, y: 0, w: 220, h: 200 };
    const obstacle = { box, picture: { ...box, y: 40, h: 160 } };
    const below = { from: { x: 0, y: 300 }, to: { x: 500, y: 300 } };
    const ownOutput = { from: { x: 200, y: 20 }, to: { x: 500, y: 20 } };
    expect([below, ownOutput].map(ends => detour(ends, 0.35, [obstacle]))).toEqual([null, null]);
    const crossing = [
      { from: { x: 0, y: 20 }, to: { x: 500, y: 180 } },
      { from: { x: 200, y: 20 }, to: { x: 100, y: 280 } },
      { from: { x: 500, y: 100 }, to: { x: 0, y: 120 } }
    ];
    for (const ends of crossing) {
      const way = detour(ends, 0.35, [obstacle]);
      expect(way?.path).toMatch(/^M.*L.*$/);
      expect(isClear({ ...(way?.middle ?? { x: 150, y: 50 }), w: 1, h: 1 }, [box])).toBe(true);
    }
  });
});
