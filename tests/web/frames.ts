/**
 * Animation frames that survive fake timers. This runs before any library is imported.
 *
 * jsdom runs all frames from one interval, and none ever again if that starts under fake timers.
 * Lumino and d3 keep the function that they find, so here each frame has its own real timer.
 */

const { setTimeout: setRealTimeout, clearTimeout: clearRealTimeout } = globalThis;

Object.assign(globalThis, {
  requestAnimationFrame: (draw: FrameRequestCallback) =>
    setRealTimeout(() => {
      draw(performance.now());
    }, 1000 / 60),
  cancelAnimationFrame: (frame: number) => {
    clearRealTimeout(frame);
  }
});
