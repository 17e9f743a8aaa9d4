/**
 * Wires `chat in` and `chat out` nodes into a flow. Mirrors
 * `vgd_kernel/features/ai/notebook/chat_wiring.py`.
 */

import { addWire, newEntry } from '../../../../model/commands.js';
import { isTab, numberOf, tabOf, wiresOf, type Entry } from '../../../../model/entry.js';
import type { FlowWriter } from '../../../../model/flow.js';
import { builtinName, builtinType, type Palette } from '../../../../model/palette.js';

export const ANSWERING = ['agent', 'answer', 'chat'];

/** Node types that prepare the input of a responding node; `chat in` goes before them. */
const PREPARING = ['prompt', 'rerank', 'retrieve'];

const STEP_X = 200;
const STEP_Y = 80;

/** The enabled nodes of some built-in types on enabled tabs. */
export function nodesOf(
  entries: readonly Entry[],
  palette: Palette,
  types: readonly string[]
): Entry[] {
  const tabs = new Set(entries.filter(tab => isTab(tab) && !tab['disabled']).map(({ id }) => id));
  return entries.filter(
    each => types.includes(builtinType(palette, each.type)) && !each['d'] && tabs.has(tabOf(each))
  );
}

/** Adds a `chat in` before a responding node, and a `chat out` after it unless one follows. */
export function addChatEnds(writer: FlowWriter, palette: Palette, answering: Entry): void {
  const entries = writer.entries();
  const targetsOf = (entry: Entry): string[] => wiresOf(entry).flat();
  const add = (name: string, beside: Entry, side: number): string => {
    const type = palette.get(builtinName(palette, name));
    if (!type) return '';
    const at = {
      x: Math.max(STEP_X / 2, numberOf(beside['x']) + side * STEP_X),
      y: numberOf(beside['y'])
    };
    const isThere = (other: Entry): boolean =>
      tabOf(other) === tabOf(beside) &&
      Math.abs(numberOf(other['x']) - at.x) < STEP_X * 0.8 &&
      Math.abs(numberOf(other['y']) - at.y) < STEP_Y * 0.6;
    while (writer.entries().some(isThere)) at.y += STEP_Y;
    const entry = newEntry(type, tabOf(beside), at);
    writer.add(entry);
    return entry.id;
  };

  let first = answering;
  const chain = new Set([answering]);
  for (const node of chain) {
    first = node;
    const before = nodesOf(entries, palette, PREPARING).find(each =>
      targetsOf(each).includes(node.id)
    );
    if (before) chain.add(before);
  }
  const behind = (start: Entry): Set<string> => {
    const reached = new Set([start.id]);
    for (const id of reached) {
      const node = writer.get(id);
      for (const target of node ? targetsOf(node) : []) reached.add(target);
    }
    return reached;
  };
  // a wire directly to a step would bypass the graph
  const graph = nodesOf(entries, palette, ['langgraph']).find(
    each => isDrawn(each) && behind(each).has(answering.id)
  );
  first = graph ?? first;
  addWire(writer, { source: add('chat in', first, -1), port: 0, target: first.id });

  const reached = behind(answering);
  if (nodesOf(entries, palette, ['chat out']).some(({ id }) => reached.has(id))) return;
  const steps = graph ? entries.filter(each => each['g'] === graph['g']) : [];
  const exits = steps
    .filter(({ id }) => reached.has(id))
    .flatMap(step => wiresOf(step).map((targets, port) => ({ step, port, targets })))
    .filter(({ targets }) => !steps.some(({ id }) => targets.includes(id)));
  const target = add('chat out', exits.at(-1)?.step ?? answering, 1);
  for (const { step, port } of exits.length > 0 ? exits : [{ step: answering, port: 0 }]) {
    addWire(writer, { source: step.id, port, target });
  }
}

function isDrawn({ source, graph, code }: Entry): boolean {
  return source ? source === 'drawn' : !graph && !code;
}
