/** Finds the wire under the pointer, and inserts a dropped or newly chosen node into it. */

import { isUnwired } from '../../model/rewire.js';
import { insertIntoWire } from '../../model/insertIntoWire.js';
import { checkWire } from '../../model/checkWire.js';
import type { WireEnds } from '../../model/entry.js';
import type { Scope } from '../commands/command.js';
import { sizing, type CanvasNode } from '../elements.js';
import type { Graph } from '../graph.js';
import { elementsAt } from '../shadowDom.js';

/** The wire at a screen position. */
export function wireUnder(x: number, y: number, graph: Graph): WireEnds | undefined {
  const hit = elementsAt(x, y)
    .map(element => element.closest('.react-flow__edge')?.getAttribute('data-id'))
    .find(id => id !== null && id !== undefined);
  return graph.wires.find(wire => wire.id === hit)?.data?.ends;
}

/** Opens the node chooser at the pointer, inserting into the wire there if there is one. */
export function offerNodes({ actions, graph, ui }: Scope, x: number, y: number): void {
  const into = wireUnder(x, y, graph);
  const at = actions.view.cursor();
  ui.set({ chooser: { kind: 'add', at, from: null, ...(into ? { into } : {}) } });
}

/** The wire that a dragged node would go into; none when it has wires, or does not fit. */
export function wireForNode(
  node: CanvasNode,
  screen: { readonly x: number; readonly y: number },
  { graph, snapshot, palette }: Scope
): WireEnds | undefined {
  if (node.type === 'frame' || node.data.inputs === 0 || node.data.outputs === 0) return undefined;
  const wires = graph.wires.flatMap(wire => (wire.data ? [wire.data.ends] : []));
  if (!isUnwired(node.id, wires)) return undefined;
  const wire = wireUnder(screen.x, screen.y, graph);
  if (!wire) return undefined;
  const before = checkWire({ ...wire, target: node.id }, snapshot.byId, palette);
  const after = { source: node.id, port: 0, target: wire.target };
  return before.allowed && checkWire(after, snapshot.byId, palette).allowed ? wire : undefined;
}

export function splice({ actions, palette }: Scope, wire: WireEnds, node: string): void {
  actions.change(writer => {
    insertIntoWire(writer, node, wire, sizing(palette));
  }, 'move');
}

/** Highlights the target wire without re-rendering the others. */
export function markWire(stage: HTMLElement | null, wire: WireEnds | undefined, id: string): void {
  for (const edge of stage?.querySelectorAll('[data-splice]') ?? []) {
    if (edge.getAttribute('data-id') !== id) edge.removeAttribute('data-splice');
  }
  if (wire) {
    stage
      ?.querySelector(`.react-flow__edge[data-id="${CSS.escape(id)}"]`)
      ?.setAttribute('data-splice', '');
  }
}
