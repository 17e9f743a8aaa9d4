/** A hook that opens the context menu on a long touch. */

import { useEffect, type RefObject } from 'react';

const PRESS_MS = 550;

/** Movement beyond this many pixels cancels the long press. */
const MAX_MOVE = 10;

export function useLongPress(root: RefObject<HTMLElement>): void {
  useEffect(() => {
    const element = root.current;
    if (!element) return;
    const controller = new AbortController();
    let timer = 0;
    let start = { x: 0, y: 0 };
    const cancel = (): void => {
      window.clearTimeout(timer);
    };
    const on = (name: 'pointerdown' | 'pointermove', run: (event: PointerEvent) => void): void => {
      element.addEventListener(name, run, { signal: controller.signal, capture: true });
    };
    on('pointerdown', event => {
      cancel();
      if (event.pointerType !== 'touch' || !event.isPrimary) return;
      const { target, clientX, clientY } = event;
      start = { x: clientX, y: clientY };
      timer = window.setTimeout(() => {
        const at = { clientX, clientY, bubbles: true, cancelable: true };
        target?.dispatchEvent(new MouseEvent('contextmenu', at));
      }, PRESS_MS);
    });
    on('pointermove', ({ clientX, clientY }) => {
      if (Math.hypot(clientX - start.x, clientY - start.y) > MAX_MOVE) cancel();
    });
    for (const name of ['pointerup', 'pointercancel'] as const) {
      window.addEventListener(name, cancel, { signal: controller.signal, capture: true });
    }
    return () => {
      cancel();
      controller.abort();
    };
  }, [root]);
}
