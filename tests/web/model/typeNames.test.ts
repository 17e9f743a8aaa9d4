import { describe, expect, it } from 'vitest';
import { nodesOf } from '../../../labextension/src/features/ai/model/chat/wiring.js';
import { configsOf } from '../../../labextension/src/model/configs.js';
import type { Entry } from '../../../labextension/src/model/entry.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import { addOffer, offerOf } from '../../../labextension/src/features/agents/model/publish.js';
import { missingTypes } from '../../../labextension/src/model/packages.js';
import { referencedType, parsePalette } from '../../../labextension/src/model/palette.js';
import { withSubflows } from '../../../labextension/src/model/subflows.js';

const overridden = (type: string): object[] => [
  { type, qualified: `plant:${type}`, outputs: 1 },
  { type: `vgd:${type}`, inputs: 0, outputs: 1 }
];
const PALETTE = parsePalette([
  ...['chat', 'chat model', 'offer', 'tool'].flatMap(overridden),
  { type: 'agent' },
  { type: 'link out' }
]);
const TAB: Entry = { id: 'tab', type: 'tab', label: 'Desk' };
const node = (type: string): Entry => ({ id: type, type, z: 'tab', x: 9, y: 9, wires: [[]] });

describe('a package that overrides built-in types', () => {
  it('leaves every type known by its qualified name, and listed once', () => {
    const palette = withSubflows(PALETTE, [{ id: 's', type: 'subflow' }]);
    const names = ['vgd:agent', 'vgd:chat', 'plant:chat', 'other:chat', 'plant:agent'];
    const missing = missingTypes(names.map(node), palette);
    expect([...missing.keys()]).toEqual(['other:chat', 'plant:agent']);
    expect(PALETTE.size).toBe(10);
  });

  it('is not taken for the built-in type', () => {
    const entries = [TAB, ...['chat', 'vgd:chat', 'vgd:agent', 'offer'].map(node)];
    const answering = nodesOf(entries, PALETTE, ['chat', 'agent']);
    expect(answering.map(({ id }) => id)).toEqual(['vgd:chat', 'vgd:agent']);
    expect(offerOf(entries, PALETTE, TAB)).toBeUndefined();
  });

  it('does not change what the canvas adds to offer a tab', () => {
    const flow = new FlowDoc();
    flow.change(writer => {
      for (const entry of [TAB, node('chat')]) writer.add(entry);
      addOffer(writer, PALETTE, TAB, 'mcp', new Set());
      const types = writer.entries().map(({ type }) => type);
      expect(types).toEqual(['tab', 'chat', 'vgd:tool', 'link out', 'vgd:offer']);
    });
  });

  it('has its own config nodes in its forms, and the built-in types have theirs', () => {
    const entries = ['chat model', 'plant:chat model', 'vgd:chat model'].map(node);
    const choices = (owner: string): string[] =>
      configsOf(entries, PALETTE, referencedType(PALETTE, owner, 'chat model')).map(({ id }) => id);
    expect(choices('agent')).toEqual(['vgd:chat model']);
    expect(choices('chat')).toEqual(['chat model', 'plant:chat model']);
  });
});
