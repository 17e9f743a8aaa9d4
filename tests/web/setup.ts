/** What React Flow and CodeMirror need of a browser and jsdom lacks. */

import './frames.js';
import { cleanup, configure } from '@testing-library/react';
import { afterEach } from 'vitest';
import { installFeatures } from '../../labextension/src/canvas/features.js';
import { canvasFeatures } from '../../labextension/src/generated/canvas.js';

installFeatures(canvasFeatures);
configure({
  asyncUtilTimeout: 60_000, // for what hangs; a busy machine is no failure
  // else each look of `findBy` that finds nothing yet prints the whole page into its error
  getElementError: message => new Error(message ?? '')
});

class FakeResizeObserver {
  constructor(private readonly callback: ResizeObserverCallback) {}
  observe(target: Element): void {
    this.callback([{ target } as ResizeObserverEntry], this);
  }
  unobserve(): void {
    // nothing is watched
  }
  disconnect(): void {
    // nothing is watched
  }
}

class FakeMatrix {
  readonly m22: number;
  constructor(transform?: string) {
    this.m22 = Number(/scale\(([1-9.])\)/.exec(transform ?? '')?.[1] ?? 1);
  }
}

Object.assign(globalThis, {
  ResizeObserver: FakeResizeObserver,
  DOMMatrixReadOnly: FakeMatrix,
  matchMedia: () => ({
    matches: false,
    addEventListener: () => undefined,
    removeEventListener: () => undefined
  })
});
/** The stage is as large as a screen, so that all nodes of a test are visible; the rest is small. */
function sizeOf(element: HTMLElement): { width: number; height: number } {
  const stage = element.classList.contains('react-flow__renderer');
  return stage ? { width: 1600, height: 1000 } : { width: 120, height: 36 };
}
Object.defineProperties(HTMLElement.prototype, {
  offsetHeight: {
    get(this: HTMLElement) {
      return sizeOf(this).height;
    }
  },
  offsetWidth: {
    get(this: HTMLElement) {
      return sizeOf(this).width;
    }
  }
});
Object.assign(SVGElement.prototype, { getBBox: () => ({ x: 0, y: 0, width: 0, height: 0 }) });
Object.assign(HTMLCanvasElement.prototype, { getContext: () => null });
Object.assign(Range.prototype, { getClientRects: () => [] });
Object.assign(Element.prototype, { scrollIntoView: () => undefined });
// jsdom hides a closed popover, but cannot open one
Object.assign(HTMLElement.prototype, {
  togglePopover(this: HTMLElement) {
    this.style.display = 'block';
    return true;
  }
});
Object.assign(globalThis, { CSS: { escape: (text: string) => text } });
Object.assign(document, { elementsFromPoint: () => [], execCommand: () => false });

/** The page whose properties Vitest copies to the global object. */
declare const jsdom: { window: Window };

// React takes the priority of an update from `window.event`. It assigns that property during a
// handler and then restores its descriptor. Vitest's setter would keep the value even so, and the
// first event of a process would decide how all later tests render. This one is a browser's.
Object.defineProperty(globalThis, 'event', {
  configurable: true,
  get: (): unknown => Reflect.get(jsdom.window, 'event'),
  set(value: unknown) {
    Object.defineProperty(globalThis, 'event', { configurable: true, writable: true, value });
  }
});

afterEach(() => {
  cleanup();
  localStorage.clear();
  window.dispatchEvent(new StorageEvent('storage')); // so that no module keeps what it had read
});
