/** Draws a wire along the route that the layout has reserved for it. */

import { rounded, type Ends, type Route } from './detour.js';
import type { WireRoute } from './layout.js';

export function routePath({ from, to }: Ends, { turnX, via, wraps }: WireRoute): Route {
  const turn = { x: Math.max(from.x, turnX), y: from.y };
  const first = via[0] ?? turn;
  const last = via.at(-1) ?? to;
  const middle = { x: (first.x + last.x) / 2, y: (first.y + last.y) / 2 };
  if (wraps) return { path: rounded([from, turn, ...via, { x: last.x, y: to.y }, to]), middle };
  let path = `M${from.x},${from.y}L${turn.x},${turn.y}`;
  let start = turn;
  for (const end of [...via, to]) {
    const x = (start.x + end.x) / 2;
    path += `C${x},${start.y} ${x},${end.y} ${end.x},${end.y}`;
    start = end;
  }
  return { path, middle };
}
