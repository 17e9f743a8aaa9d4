/**
 * Tracks the viewport. During a manual pan or zoom, only the CSS transform changes, and React Flow
 * is updated at the end. It would otherwise visit every node and wire on each step, which takes
 * longer than a frame.
 */

import { useReactFlowStoreApi, type Viewport } from '@xyflow/react';
import { useRef, useState, type RefObject } from 'react';
import { Emitter } from '../../model/emitter.js';
import { useStable } from '../stable.js';

/** React Flow's initial viewport, which is then updated through its store. */
const START: Viewport = { x: 0, y: 0, zoom: 1 };

/** The current viewport, for subscribers that need every step. */
export class ViewportTracker {
  view = START;
  private readonly emitter = new Emitter();

  readonly subscribe = this.emitter.subscribe;

  move(view: Viewport): void {
    this.view = view;
    this.emitter.emit();
  }
}

export type Moving = '' | 'pan' | 'zoom';

interface ViewportState {
  readonly sight: ViewportTracker;
  readonly moving: Moving;
  /** Properties of React Flow. */
  readonly controls: {
    readonly viewport: Viewport;
    readonly onViewportChange: (view: Viewport) => void;
    readonly onMoveStart: (event: MouseEvent | TouchEvent | null) => void;
    readonly onMoveEnd: () => void;
    readonly onMouseDownCapture: () => void;
  };
}

/**
 * @param wheelScrolls Whether the wheel zooms only with Ctrl.
 * @param onMoved Called when the user has panned or zoomed.
 */
export function useViewportTracker(
  stage: RefObject<HTMLElement>,
  wheelScrolls: boolean,
  onMoved: (view: Viewport) => void
): ViewportState {
  const store = useReactFlowStoreApi().viewportStore;
  const [sight] = useState(() => new ViewportTracker());
  const [moving, setMoving] = useState<Moving>('');
  const byHand = useRef(false);
  const start = useRef(START);

  const syncStore = (): void => {
    const { x, y, zoom } = sight.view;
    store.setState({ transform: [x, y, zoom] });
  };
  const onViewportChange = useStable((view: Viewport) => {
    sight.move(view);
    if (!byHand.current) {
      syncStore();
      return;
    }
    const picture = stage.current?.querySelector<HTMLElement>('.react-flow__viewport');
    if (picture) picture.style.transform = `translate(${view.x}px,${view.y}px) scale(${view.zoom})`;
  });
  const onMoveStart = useStable((event: MouseEvent | TouchEvent | null) => {
    const wheel = event instanceof WheelEvent;
    // with a button held down the wheel moves the view under something that is dragged
    byHand.current = event !== null && !(wheel && event.buttons > 0);
    start.current = sight.view;
    setMoving(wheel && (event.ctrlKey || !wheelScrolls) ? 'zoom' : 'pan');
  });
  // also on mouse down, because a drag uses React Flow's viewport
  const settle = useStable(() => {
    if (byHand.current) syncStore();
    byHand.current = false;
  });
  const onMoveEnd = useStable(() => {
    if (byHand.current && sight.view !== start.current) onMoved(sight.view);
    settle();
    setMoving('');
  });
  return {
    sight,
    moving,
    controls: {
      viewport: START,
      onViewportChange,
      onMoveStart,
      onMoveEnd,
      onMouseDownCapture: settle
    }
  };
}
