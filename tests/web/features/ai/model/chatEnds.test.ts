import { expect, it } from 'vitest';
import { addChatEnds } from '../../../../../labextension/src/features/ai/model/chat/wiring.js';
import { wiresOf, type Entry } from '../../../../../labextension/src/model/entry.js';
import { FlowDoc } from '../../../../../labextension/src/model/flow.js';
import { parsePalette } from '../../../../../labextension/src/model/palette.js';

const PALETTE = parsePalette(
  ['chat in', 'chat out'].map(type => ({ type, inputs: 1, outputs: 1, defaults: {}, schema: {} }))
);

const step = (id: string, type: string, wires: string[][]): Entry => {
  return { id, type, z: 't', g: 'g', x: 400, y: 100, wires };
};

it('a chat enters a graph at its start, and is answered where the graph ends', () => {
  const agent = step('agent', 'agent', [['good']]);
  const steps = [step('graph', 'langgraph', [['agent']]), step('good', 'switch', [[], ['agent']])];
  const doc = new FlowDoc();
  doc.load(JSON.stringify([{ id: 't', type: 'tab' }, agent, ...steps]));
  doc.change(writer => {
    addChatEnds(writer, PALETTE, agent);
  });
  const { entries, byId } = doc.getSnapshot();
  const wires = entries.flatMap(entry =>
    wiresOf(entry).flatMap(port => port.map(id => `${entry.type} > ${byId.get(id)?.type ?? ''}`))
  );
  expect(wires.toSorted()).toEqual([
    'agent > switch',
    'chat in > langgraph',
    'langgraph > agent',
    'switch > agent',
    'switch > chat out'
  ]);
});
