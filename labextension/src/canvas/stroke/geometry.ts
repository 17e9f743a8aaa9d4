/** Geometry for drag gestures: polyline intersection and point-in-polygon tests. */

import type { Point } from '../../model/geometry.js';

/** The first intersection of two polylines, or null. */
export function intersection(one: readonly Point[], other: readonly Point[]): Point | null {
  for (let i = 1; i < one.length; i += 1) {
    for (let j = 1; j < other.length; j += 1) {
      const point = cross(one[i - 1], one[i], other[j - 1], other[j]);
      if (point) return point;
    }
  }
  return null;
}

function cross(a?: Point, b?: Point, c?: Point, d?: Point): Point | null {
  if (!a || !b || !c || !d) return null;
  const [rx, ry, sx, sy] = [b.x - a.x, b.y - a.y, d.x - c.x, d.y - c.y];
  const area = rx * sy - ry * sx;
  if (area === 0) return null;
  const t = ((c.x - a.x) * sy - (c.y - a.y) * sx) / area;
  const u = ((c.x - a.x) * ry - (c.y - a.y) * rx) / area;
  return t < 0 || t > 1 || u < 0 || u > 1 ? null : { x: a.x + t * rx, y: a.y + t * ry };
}

/** Whether a point is inside a polygon. */
export function encloses(line: readonly Point[], { x, y }: Point): boolean {
  let inside = false;
  for (let i = 0, j = line.length - 1; i < line.length; j = i, i += 1) {
    const [one, other] = [line[i], line[j]];
    if (!one || !other || one.y > y === other.y > y) continue;
    if (x < ((other.x - one.x) * (y - one.y)) / (other.y - one.y) + one.x) inside = !inside;
  }
  return inside;
}

/** Approximates a rendered wire as a polyline in flow coordinates. */
export function polylineOf(path: SVGPathElement): Point[] {
  const length = path.getTotalLength();
  const count = Math.max(2, Math.min(80, Math.ceil(length / 10)));
  return Array.from({ length: count + 1 }, (_, index) => {
    const { x, y } = path.getPointAtLength((length * index) / count);
    return { x, y };
  });
}
