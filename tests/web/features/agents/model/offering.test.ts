import { describe, expect, it } from 'vitest';
import { wiresOf, type Entry } from '../../../../../labextension/src/model/entry.js';
import { FlowDoc } from '../../../../../labextension/src/model/flow.js';
import {
  addOffer,
  offerOf
} from '../../../../../labextension/src/features/agents/model/publish.js';
import type { NodeType, Palette } from '../../../../../labextension/src/model/palette.js';
import { PALETTE } from '../../../samples.js';

const [SOME] = PALETTE.values();
const typeOf = (type: string, inputs: number, outputs: number): [string, NodeType] => [
  type,
  { ...(SOME as NodeType), type, inputs, outputs, defaults: {} }
];
const TYPES: Palette = new Map([
  typeOf('step', 1, 1),
  typeOf('tool', 0, 1),
  typeOf('link out', 1, 0),
  typeOf('offer', 0, 0)
]);
const TAB: Entry = { id: 'tab', type: 'tab', label: 'Desk' };
const step = (id: string, z = 'tab'): Entry => ({ id, type: 'step', z, x: 9, y: 9, wires: [[]] });

function offered(entries: Entry[], place: Entry, selected: string[] = []): readonly Entry[] {
  const doc = new FlowDoc();
  doc.load(JSON.stringify(entries));
  doc.change(writer => {
    addOffer(writer, TYPES, place, 'a2a', new Set(selected));
  });
  return doc.getSnapshot().entries;
}

describe('offering', () => {
  it('puts an instance of a subflow between a tool and a return, on a tab', () => {
    const ports = { in: [{ wires: [{ id: 'a' }] }], out: [{ wires: [{ id: 'a', port: 0 }] }] };
    const subflow: Entry = { id: 's', type: 'subflow', name: 'Greet', info: 'Greets.', ...ports };
    const entries = offered([TAB, subflow, step('a', 's')], subflow);
    const [tool, instance, back] = ['tool', 'subflow:s', 'link out'].map(
      type => entries.find(entry => entry.type === type) as Entry
    ) as [Entry, Entry, Entry];
    expect([wiresOf(tool), wiresOf(instance)]).toEqual([[[instance.id]], [[back.id]]]);
    const offer = { z: 'tab', description: 'Greets.', tools: [tool.id], a2a: true, mcp: false };
    expect(offerOf(entries, TYPES, subflow)).toMatchObject(offer);
    expect(offerOf(entries, TYPES, TAB)).toBeUndefined();
  });

  it('begins at the selected node where a tab has several first ones', () => {
    const entries = [TAB, step('a'), step('b')];
    expect(() => offered(entries, TAB)).toThrow('Select the node that should receive calls');
    const tool = offered(entries, TAB, ['b']).find(entry => entry.type === 'tool');
    expect(tool?.['wires']).toEqual([['b']]);
  });
});
