/** Routes wires around the chart previews that the usual curve would cross. */

import type { Point } from './geometry.js';
import type { Box } from './groups.js';

export interface Ends {
  readonly from: Point;
  readonly to: Point;
}

/** A preview, and the box around it and its node. Only the preview triggers a detour. */
export interface Obstacle {
  readonly picture: Box;
  readonly box: Box;
}

/** A route as SVG path data, and its midpoint. */
export interface Route {
  readonly path: string;
  readonly middle: Point;
}

/** Distances from a wire to an obstacle, and from a port to the first bend. */
const BESIDE = 14;
const OUT = 20;
const RADIUS = 12;

/** The number of points at which a curve is tested. */
const SAMPLES = 16;

const within = ({ x, y }: Point, box: Box): boolean =>
  x > box.x && x < box.x + box.w && y > box.y && y < box.y + box.h;

/** A curve of React Flow from the right of one node to the left of another. */
function onCurve({ from, to }: Ends, curvature: number, t: number): Point {
  const across = to.x - from.x;
  const reach = across >= 0 ? across / 2 : curvature * 25 * Math.sqrt(-across);
  const u = 1 - t;
  const [a, b, c, d] = [u * u * u, 3 * u * u * t, 3 * u * t * t, t * t * t];
  return {
    x: a * from.x + b * (from.x + reach) + c * (to.x - reach) + d * to.x,
    y: (a + b) * from.y + (c + d) * to.y
  };
}

/** The route around the first preview that the wire crosses, or null if it crosses none. */
export function detour(ends: Ends, curvature: number, pictures: readonly Obstacle[]): Route | null {
  const curve = Array.from({ length: SAMPLES - 1 }, (_, step) =>
    onCurve(ends, curvature, (step + 1) / SAMPLES)
  );
  const obstacle = pictures.find(({ picture }) => curve.some(point => within(point, picture)));
  return obstacle ? around(ends, obstacle.box) : null;
}

function around({ from, to }: Ends, box: Box): Route {
  const [above, below] = [box.y - BESIDE, box.y + box.h + BESIDE];
  const length = (lane: number): number => Math.abs(from.y - lane) + Math.abs(to.y - lane);
  const lane = length(above) < length(below) ? above : below;
  const [left, right] = [box.x - BESIDE, box.x + box.w + BESIDE];
  const hits = (x: number, y: number): boolean =>
    x > left && x < right && Math.min(y, lane) < box.y + box.h && Math.max(y, lane) > box.y;
  const out = from.x + OUT;
  const into = to.x - OUT;
  const first = hits(out, from.y) ? (from.x < left ? left : right) : out;
  const last = hits(into, to.y) ? (to.x > right ? right : left) : into;
  const points = [
    from,
    { x: first, y: from.y },
    { x: first, y: lane },
    { x: last, y: lane },
    { x: last, y: to.y },
    to
  ];
  return { path: rounded(points), middle: { x: (first + last) / 2, y: lane } };
}

/** Straight lines with round corners. */
function rounded(points: readonly Point[]): string {
  const towards = (from: Point, to: Point): Point => {
    const length = Math.hypot(to.x - from.x, to.y - from.y);
    const part = length === 0 ? 0 : Math.min(RADIUS, length / 2) / length;
    return { x: from.x + (to.x - from.x) * part, y: from.y + (to.y - from.y) * part };
  };
  return points
    .map((point, index) => {
      const [before, after] = [points[index - 1], points[index + 1]];
      if (!before) return `M${point.x},${point.y}`;
      if (!after) return `L${point.x},${point.y}`;
      const [begin, end] = [towards(point, before), towards(point, after)];
      return `L${begin.x},${begin.y}Q${point.x},${point.y} ${end.x},${end.y}`;
    })
    .join('');
}
