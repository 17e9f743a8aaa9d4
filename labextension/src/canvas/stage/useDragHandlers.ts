/**
 * Handles node drags and clicks. A drop adds a node to a group, removes it from one, inserts it
 * into a wire or connects it to an input of a join. A click selects a group.
 */

import { useReactFlow } from '@xyflow/react';
import { useRef, type MouseEvent as ReactMouseEvent, type RefObject } from 'react';
import { boxOf, groupOf, rootsOf, withMembers, type Box } from '../../model/groups.js';
import type { Point } from '../../model/geometry.js';
import { checkWireTo, connect } from '../../model/joinInputs.js';
import { framesOf, groupUnder, place, regroup } from '../../model/move.js';
import type { WireEnds } from '../../model/entry.js';
import { useEditor } from '../context.js';
import { sizing, wireId, type CanvasNode, type Wire } from '../elements.js';
import { useStable } from '../stable.js';
import { inputAt, markInput, type InputTarget } from './dropOnInput.js';
import { markWire, splice, wireForNode } from './dropOnWire.js';

type DragHandler = (
  event: ReactMouseEvent | MouseEvent | TouchEvent,
  node: CanvasNode,
  nodes: CanvasNode[]
) => void;

export interface DragHandlers {
  readonly onNodeClick: (event: ReactMouseEvent, node: CanvasNode) => void;
  readonly onNodeDragStart: DragHandler;
  readonly onNodeDrag: DragHandler;
  readonly onNodeDragStop: DragHandler;
}

export function useDragHandlers(stage: RefObject<HTMLElement>): DragHandlers {
  const { scope, palette, actions } = useEditor();
  const frames = useRef<ReadonlyMap<string, Box>>(new Map());
  const targetWire = useRef('');
  const origin = useRef<Point>({ x: 0, y: 0 });
  const size = sizing(palette);
  const flow = useReactFlow<CanvasNode, Wire>();
  const screenOf = (node: CanvasNode) => flow.flowToScreenPosition(node.position);

  /** Highlights the target group without re-rendering every node. */
  const mark = (id: string): void => {
    stage.current?.querySelectorAll('.vgd-group[data-taking]').forEach(element => {
      if (element.getAttribute('data-testid') !== `group-${id}`)
        element.removeAttribute('data-taking');
    });
    if (id) {
      stage.current
        ?.querySelector(`.vgd-group[data-testid="group-${CSS.escape(id)}"]`)
        ?.setAttribute('data-taking', '');
    }
  };

  /** Highlights the target wire if it has changed. */
  const markWireOnce = (wire: WireEnds | undefined): void => {
    const id = wire ? wireId(wire) : '';
    if (id !== targetWire.current) markWire(stage.current, wire, id);
    targetWire.current = id;
  };

  const under = (node: CanvasNode, nodes: readonly CanvasNode[]): string => {
    const { byId } = scope().snapshot;
    const get = (id: string) => byId.get(id);
    const moved = withMembers(
      nodes.map(({ id }) => id),
      get
    );
    if (!rootsOf(moved, get).includes(node.id)) return '';
    const at = { ...node.data.entry, ...node.position };
    return groupUnder([boxOf(at, size)], groupOf(at), frames.current, moved, get);
  };

  /** The input of a join under the pointer, if the dragged node may be connected to it. */
  const inputFor: (...drag: Parameters<DragHandler>) => InputTarget | undefined = (
    event,
    node,
    nodes
  ) => {
    const pointer = 'clientX' in event ? event : event.changedTouches[0];
    if (!pointer || nodes.length !== 1) return undefined;
    const { graph, snapshot } = scope();
    const at = flow.screenToFlowPosition({ x: pointer.clientX, y: pointer.clientY });
    const target = inputAt(
      at,
      graph.nodes.filter(({ id }) => id !== node.id)
    );
    if (!target) return undefined;
    const ends = { source: node.id, port: 0, target: target.before };
    return checkWireTo(ends, target.input, snapshot.byId, palette).allowed ? target : undefined;
  };

  const handlers: DragHandlers = {
    onNodeClick: (event, node) => {
      const { graph } = scope();
      const more = event.ctrlKey || event.metaKey || event.shiftKey;
      if (node.type !== 'frame') {
        // React Flow leaves the others of a selection selected
        if (!more && graph.selected.size > 1) graph.select([node.id]);
      } else if (!more) graph.select([node.id]);
      else if (graph.selected.has(node.id)) {
        graph.select([...graph.selected].filter(id => id !== node.id));
      } else graph.select([...graph.selected, node.id]);
    },
    onNodeDragStart: (_event, node) => {
      const { snapshot, ui } = scope();
      origin.current = { x: Number(node.data.entry['x']), y: Number(node.data.entry['y']) };
      frames.current = framesOf(snapshot.entries, ui.tab, size);
    },
    onNodeDrag: (event, node, nodes) => {
      if (frames.current.size > 0) mark(under(node, nodes));
      const wire = nodes.length === 1 ? wireForNode(node, screenOf(node), scope()) : undefined;
      const target = inputFor(event, node, nodes);
      markInput(stage.current, target);
      markWireOnce(target ? undefined : wire);
    },
    onNodeDragStop: (event, node, nodes) => {
      markWireOnce(undefined);
      markInput(stage.current, undefined);
      const target = inputFor(event, node, nodes);
      if (target) {
        mark('');
        actions.change(writer => {
          // the drag only pointed at the input: the node returns instead of covering the join
          place(writer, new Map([[node.id, origin.current]]), size);
          connect(
            writer,
            palette,
            { source: node.id, port: 0, target: target.before },
            target.input
          );
        }, 'move');
        return;
      }
      const wire = nodes.length === 1 ? wireForNode(node, screenOf(node), scope()) : undefined;
      if (wire) splice(scope(), wire, node.id);
      if (frames.current.size === 0) return;
      mark('');
      const known = new Set(scope().store.getSnapshot().byId.keys());
      const ids = new Set(nodes.map(({ id }) => id).filter(id => known.has(id)));
      actions.change(writer => {
        regroup(writer, ids, frames.current, size);
      }, 'move');
    }
  };
  return {
    onNodeClick: useStable(handlers.onNodeClick),
    onNodeDragStart: useStable(handlers.onNodeDragStart),
    onNodeDrag: useStable(handlers.onNodeDrag),
    onNodeDragStop: useStable(handlers.onNodeDragStop)
  };
}
