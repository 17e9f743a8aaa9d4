/**
 * Handles gestures that draw a line: lasso selection (Mod), cutting wires (Alt) and inserting
 * junctions (Alt+Shift). The first two are also pointer tools. Mod+click adds a node, as in
 * Node-RED.
 */

import { useReactFlow } from '@xyflow/react';
import { useRef, useState, type PointerEvent as ReactPointerEvent, type RefObject } from 'react';
import { removeWire } from '../../model/commands.js';
import type { Point } from '../../model/geometry.js';
import { addJunctions, type Cut } from '../../model/rewire.js';
import { useEditor } from '../context.js';
import type { CanvasNode, Wire } from '../elements.js';
import { useStable } from '../stable.js';
import { offerNodes } from '../stage/dropOnWire.js';
import type { Tool } from '../ui.js';
import { encloses, intersection, polylineOf } from './geometry.js';

export type StrokeKind = 'lasso' | 'slice' | 'junction';

export interface Stroke {
  readonly kind: StrokeKind;
  /** On the screen, from the corner of the stage. */
  readonly points: readonly Point[];
}

export interface StrokeHandlers {
  readonly onPointerDownCapture: (event: ReactPointerEvent) => void;
  readonly onMouseDownCapture: (event: React.MouseEvent) => void;
  readonly onClickCapture: (event: React.MouseEvent) => void;
}

/** Points nearer than this to the last one are left out. */
const STEP = 3;

function kindOf(event: React.MouseEvent, tool: Tool): StrokeKind | null {
  const element = event.target as Element;
  if (event.button !== 0 || !element.closest('.react-flow__pane')) return null;
  const node = element.closest('.react-flow__node');
  if (node && !node.matches('.react-flow__node-frame:not(.draggable)')) return null;
  if (element.closest('.react-flow__edgeupdater, button, input')) return null;
  if (event.altKey) return event.shiftKey ? 'junction' : 'slice';
  if (event.ctrlKey || event.metaKey) return 'lasso';
  return tool === 'lasso' || tool === 'slice' ? tool : null;
}

export function useStroke(stage: RefObject<HTMLElement>): [Stroke | null, StrokeHandlers] {
  const { scope, ui, actions } = useEditor();
  const flow = useReactFlow<CanvasNode, Wire>();
  const [stroke, setStroke] = useState<Stroke | null>(null);
  const drawn = useRef(false);

  const cutBy = (line: readonly Point[]): Cut[] => {
    const { graph } = scope();
    const byId = new Map(graph.wires.map(wire => [wire.id, wire]));
    const edges = stage.current?.querySelectorAll<SVGGElement>('.react-flow__edge') ?? [];
    return [...edges].flatMap(edge => {
      const ends = byId.get(edge.dataset['id'] ?? '')?.data?.ends;
      const path = edge.querySelector<SVGPathElement>('.react-flow__edge-path');
      const at = ends && path ? intersection(line, polylineOf(path)) : null;
      edge.toggleAttribute('data-cut', at !== null);
      return at && ends ? [{ wire: ends, at }] : [];
    });
  };

  const finish = (kind: StrokeKind, line: readonly Point[], more: boolean): void => {
    const { graph, ui: view } = scope();
    if (kind === 'lasso') {
      const within = graph.nodes.filter(node => corners(node).every(at => encloses(line, at)));
      const before = more ? [...graph.selected] : [];
      graph.select([...before, ...within.map(node => node.id)]);
      return;
    }
    const cuts = cutBy(line);
    stage.current?.querySelectorAll('[data-cut]').forEach(edge => {
      edge.removeAttribute('data-cut');
    });
    if (cuts.length === 0) return;
    actions.change(writer => {
      if (kind === 'junction') graph.select(addJunctions(writer, cuts, view.tab));
      else for (const { wire } of cuts) removeWire(writer, wire);
    });
  };

  const begin = (event: ReactPointerEvent): void => {
    const kind = kindOf(event, ui.tool);
    const box = stage.current?.getBoundingClientRect();
    drawn.current = false;
    if (!kind || !box || (kind !== 'lasso' && scope().locked)) return;
    event.stopPropagation();
    event.preventDefault();
    drawn.current = true;
    stage.current?.closest<HTMLElement>('.vgd-editor')?.focus({ preventScroll: true });
    const more = event.shiftKey;
    const screen: Point[] = [{ x: event.clientX, y: event.clientY }];
    const line = (): Point[] => screen.map(point => flow.screenToFlowPosition(point));
    const controller = new AbortController();
    const { signal } = controller;
    const draw = (): void => {
      setStroke({ kind, points: screen.map(({ x, y }) => ({ x: x - box.left, y: y - box.top })) });
    };
    const listen = (
      name: 'pointermove' | 'pointerup',
      run: (event: PointerEvent) => void
    ): void => {
      window.addEventListener(name, run, { signal });
    };
    const stop = (): void => {
      controller.abort();
      setStroke(null);
    };
    listen('pointermove', ({ clientX: x, clientY: y }) => {
      const last = screen.at(-1);
      if (last && Math.hypot(x - last.x, y - last.y) < STEP) return;
      screen.push({ x, y });
      if (kind !== 'lasso') cutBy(line());
      draw();
    });
    listen('pointerup', () => {
      stop();
      const isClick = kind === 'lasso' && screen.length === 1 && ui.tool !== 'lasso';
      if (isClick) offerNodes(scope(), event.clientX, event.clientY);
      else finish(kind, line(), more);
    });
    window.addEventListener('pointercancel', stop, { signal });
    draw();
  };

  return [
    stroke,
    {
      onPointerDownCapture: useStable(begin),
      // stop the mouse event, which would pan the view
      onMouseDownCapture: useStable((event: React.MouseEvent) => {
        if (kindOf(event, ui.tool)) event.stopPropagation();
      }),
      // the click at the end of a stroke would clear what it selected
      onClickCapture: useStable((event: React.MouseEvent) => {
        if (drawn.current) event.stopPropagation();
        drawn.current = false;
      })
    }
  ];
}

/** The points of a node that a lasso has to enclose: its middle; of a group its corners. */
function corners(node: CanvasNode): Point[] {
  const { x, y } = node.position;
  if (node.type !== 'frame') return [{ x, y }];
  const [right, bottom] = [x + (node.width ?? 0), y + (node.height ?? 0)];
  return [
    { x, y },
    { x: right, y },
    { x, y: bottom },
    { x: right, y: bottom }
  ];
}
