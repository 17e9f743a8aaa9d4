/** Aligns and distributes nodes, and finds alignment guides during a drag. */

import type { Point } from './geometry.js';
import type { Box } from './groups.js';

export type Edge = 'left' | 'right' | 'top' | 'bottom' | 'centre' | 'middle';
export type Axis = 'across' | 'down';

/** The offsets that align the boxes at the outermost edge or the middle. */
export function aligned(boxes: ReadonlyMap<string, Box>, edge: Edge): Map<string, Point> {
  const all = [...boxes.values()];
  const left = Math.min(...all.map(box => box.x));
  const right = Math.max(...all.map(box => box.x + box.w));
  const top = Math.min(...all.map(box => box.y));
  const bottom = Math.max(...all.map(box => box.y + box.h));
  const shift = (box: Box): Point => {
    switch (edge) {
      case 'left':
        return { x: left - box.x, y: 0 };
      case 'right':
        return { x: right - box.x - box.w, y: 0 };
      case 'top':
        return { x: 0, y: top - box.y };
      case 'bottom':
        return { x: 0, y: bottom - box.y - box.h };
      case 'centre':
        return { x: Math.round((left + right - box.w) / 2 - box.x), y: 0 };
      case 'middle':
        return { x: 0, y: Math.round((top + bottom - box.h) / 2 - box.y) };
    }
  };
  return new Map([...boxes].map(([id, box]) => [id, shift(box)]));
}

/** The offsets that equalize the gaps between boxes. The outer two do not move. */
export function distributed(boxes: ReadonlyMap<string, Box>, axis: Axis): Map<string, Point> {
  const [at, size] = axis === 'across' ? (['x', 'w'] as const) : (['y', 'h'] as const);
  const row = [...boxes].sort(([, one], [, other]) => one[at] - other[at]);
  const [first] = row;
  const last = row.at(-1);
  if (!first || !last || row.length < 3) return new Map();
  const room = last[1][at] + last[1][size] - first[1][at];
  const filled = row.reduce((sum, [, box]) => sum + box[size], 0);
  const gap = (room - filled) / (row.length - 1);
  let place = first[1][at];
  return new Map(
    row.map(([id, box]) => {
      const shift = Math.round(place - box[at]);
      place += box[size] + gap;
      return [id, axis === 'across' ? { x: shift, y: 0 } : { x: 0, y: shift }];
    })
  );
}

export interface Guide {
  readonly axis: 'x' | 'y';
  readonly at: number;
  readonly from: number;
  readonly to: number;
}

export interface Snap {
  /** The offset that snaps the dragged box into alignment. */
  readonly by: Point;
  readonly guides: readonly Guide[];
}

/** Lines through edges and middles of other boxes that a dragged box is near to, or on. */
export function guidesFor(box: Box, others: readonly Box[], reach: number): Snap {
  const across = nearest(lines(box, 'x'), others, 'x', reach);
  const down = nearest(lines(box, 'y'), others, 'y', reach);
  const moved = { ...box, x: box.x + (across?.by ?? 0), y: box.y + (down?.by ?? 0) };
  const guides = [across, down].flatMap(match => {
    if (!match) return [];
    const span = match.axis === 'x' ? (['y', 'h'] as const) : (['x', 'w'] as const);
    const on = [moved, ...match.boxes];
    const from = Math.min(...on.map(one => one[span[0]]));
    const to = Math.max(...on.map(one => one[span[0]] + one[span[1]]));
    return [{ axis: match.axis, at: match.at, from, to }];
  });
  return { by: { x: across?.by ?? 0, y: down?.by ?? 0 }, guides };
}

interface Near {
  readonly axis: 'x' | 'y';
  readonly by: number;
  readonly at: number;
  readonly boxes: readonly Box[];
}

function lines(box: Box, axis: 'x' | 'y'): [number, number, number] {
  const [start, size] = axis === 'x' ? [box.x, box.w] : [box.y, box.h];
  return [start, start + size / 2, start + size];
}

/** Edges meet edges and middles meet middles. */
function nearest(
  own: readonly [number, number, number],
  others: readonly Box[],
  axis: 'x' | 'y',
  reach: number
): Near | null {
  let best: { by: number; at: number } | null = null;
  for (const other of others) {
    const otherLines = lines(other, axis);
    for (const [ownIndex, line] of own.entries()) {
      for (const [index, at] of otherLines.entries()) {
        if ((ownIndex === 1) !== (index === 1)) continue;
        const by = at - line;
        if (Math.abs(by) <= reach && Math.abs(by) < Math.abs(best?.by ?? Infinity)) {
          best = { by, at };
        }
      }
    }
  }
  if (!best) return null;
  const { at, by } = best;
  const boxes = others.filter(other => lines(other, axis).some(line => Math.abs(line - at) < 0.5));
  return { axis, at, by, boxes };
}
