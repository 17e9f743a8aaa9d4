/** Reserves space for the chart previews below nodes during layout. */

import type { Entry } from './entry.js';
import type { Box } from './groups.js';
import type { Size } from './geometry.js';

/** Returns the size of the footer below an entry, from its left edge. */
export type FootOf = (entry: Entry) => Size;

export const NO_FOOT: Size = { width: 0, height: 0 };

/** The size of a preview, including the status and metrics lines above it. */
export const PICTURE: Size = { width: 220, height: 160 };

const GRID = 10;
const STEP = 50;

export interface Standing {
  readonly id: string;
  readonly box: Box;
  readonly foot: Size;
}

const meet = (one: Box, other: Box): boolean =>
  one.x < other.x + other.w &&
  other.x < one.x + one.w &&
  one.y < other.y + other.h &&
  other.y < one.y + one.h;

/** A box extended by its footer. */
export function taken({ x, y, w, h }: Box, foot: Size): Box {
  return { x, y, w: Math.max(w, foot.width), h: h + foot.height };
}

export function isClear(box: Box, there: readonly Box[]): boolean {
  return !there.some(other => meet(box, other));
}

/** The distance that a box must move down to overlap no other box. */
export function downTo(box: Box, there: readonly Box[]): number {
  let by = 0;
  while (!isClear({ ...box, y: box.y + by }, there)) by += STEP;
  return by;
}

/** The distance that each box must move down to clear all previews. Rows move together. */
export function clearedRows(things: readonly Standing[]): ReadonlyMap<string, number> {
  const by = new Map(things.map(({ id }) => [id, 0]));
  const topOf = ({ id, box }: Standing): number => box.y + (by.get(id) ?? 0);
  for (const thing of things.toSorted((one, other) => one.box.y - other.box.y)) {
    const { box, foot } = thing;
    if (foot.height === 0) continue;
    const top = topOf(thing) + box.h;
    const picture = { x: box.x, y: top, w: Math.max(box.w, foot.width), h: foot.height };
    const under = things.filter(
      other => topOf(other) > topOf(thing) && meet(picture, { ...other.box, y: topOf(other) })
    );
    if (under.length === 0) continue;
    const row = Math.min(...under.map(topOf));
    const lacking = Math.ceil((top + foot.height - row) / GRID) * GRID;
    for (const other of things) {
      if (topOf(other) >= row) by.set(other.id, (by.get(other.id) ?? 0) + lacking);
    }
  }
  return by;
}

/** How far pictures hang out of a frame, below it and at its right. */
export function overhang(frame: Box, members: readonly Standing[]): Size {
  const rooms = members
    .filter(({ foot }) => foot.height > 0)
    .map(({ box, foot }) => taken(box, foot));
  const lowest = Math.max(...rooms.map(({ y, h }) => y + h), 0);
  const rightmost = Math.max(...rooms.map(({ x, w }) => x + w), 0);
  const height = Math.max(0, lowest - frame.y - frame.h);
  return height > 0 ? { width: Math.max(frame.w, rightmost - frame.x), height } : NO_FOOT;
}
