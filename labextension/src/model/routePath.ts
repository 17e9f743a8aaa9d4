/** Draws a wire along the route that the layout has reserved for it. */

import { rounded, type Ends, type Route } from './detour.js';
import type { Point } from './geometry.js';
import type { WireRoute } from './layout.js';

export function routePath({ from, to }: Ends, { turnX, via, wraps }: WireRoute): Route {
  const turn = { x: Math.max(from.x, turnX), y: from.y };
  if (!wraps) {
    const path = `M${from.x},${from.y}L${turn.x},${turn.y}${curves(turn, [...via, to])}`;
    return { path, middle: between(via[0] ?? turn, via.at(-1) ?? to) };
  }
  const [right = turn, left = turn, entry = to, ...rest] = via.concat(to);
  const back = rounded([from, turn, right, left, { x: left.x, y: entry.y }, entry]);
  // wires share the way back, so one with a lane of its own has its middle there
  const middle = rest[0] ? between(entry, rest[0]) : between(right, left);
  return { path: back + curves(entry, rest), middle };
}

function between(one: Point, other: Point): Point {
  return { x: (one.x + other.x) / 2, y: (one.y + other.y) / 2 };
}

function curves(from: Point, points: readonly Point[]): string {
  let path = '';
  let start = from;
  for (const end of points) {
    const { x } = between(start, end);
    path += `C${x},${start.y} ${x},${end.y} ${end.x},${end.y}`;
    start = end;
  }
  return path;
}
