/** Throttles the rendering of live updates to at most 20 repaints per second. */

const MIN_INTERVAL_MS = 50;

/** Returns a scheduler that calls back before a repaint, at least 50 ms after the last call. */
export function throttledSchedule(): (callback: () => void) => void {
  let last = 0;
  return callback => {
    const wait = last + MIN_INTERVAL_MS - performance.now();
    const draw = (): void => {
      requestAnimationFrame(() => {
        last = performance.now();
        callback();
      });
    };
    if (wait <= 0) draw();
    else setTimeout(draw, wait);
  };
}
