/**
 * Computes node sizes and port positions. Sizes are multiples of twice the grid step, so a node
 * centered on the grid also has its edges on it.
 */

import { Position, type NodeHandle } from '@xyflow/react';
import type { Size } from '../model/geometry.js';

const STEP = 20;
const MIN_HEIGHT = 40;
const MIN_WIDTH = 100;
/** A label that needs more room is cut. */
export const MAX_WIDTH = 240;

/** Icon, paddings and border beside the label. */
const BESIDE_LABEL = 58;
const PORT_STEP = 16;
const HANDLE = 10;
const BORDER = 1;

/** The assumed character width when text cannot be measured. */
const CHARACTER = 7.2;

let context: CanvasRenderingContext2D | null | undefined;
const widths = new Map<string, number>();

const stepped = (size: number): number => Math.ceil(size / STEP) * STEP;

export function nodeHeight(outputs: number): number {
  return Math.max(MIN_HEIGHT, stepped(8 + PORT_STEP * outputs));
}

/** The port positions of a node, so that wires can end at nodes that are not rendered. */
export function portsOf(
  width: number,
  height: number,
  inputs: number,
  outputs: number
): NodeHandle[] {
  const y = (share: number): number => BORDER + (height - 2 * BORDER) * share - HANDLE / 2;
  const size = { width: HANDLE, height: HANDLE };
  const left = BORDER - HANDLE / 2;
  const right = width - BORDER - HANDLE / 2;
  const sources = Array.from({ length: outputs }, (_, port): NodeHandle => {
    const share = (port + 1) / (outputs + 1);
    const place = { x: right, y: y(share) };
    return { ...size, ...place, id: `out-${port}`, type: 'source', position: Position.Right };
  });
  if (inputs === 0) return sources;
  const target = { x: left, y: y(0.5), id: 'in', position: Position.Left };
  return [{ ...size, ...target, type: 'target' }, ...sources];
}

/** A dot where wires meet, and a port of a subflow seen from inside. */
export const JUNCTION: Size = { width: 20, height: 20 };
export const PORT: Size = { width: 100, height: 40 };

/** The ports of a junction are points at the edge of its dot. */
export const JUNCTION_PORTS: NodeHandle[] = [
  { x: 4, y: 8, width: 4, height: 4, id: 'in', type: 'target', position: Position.Left },
  { x: 12, y: 8, width: 4, height: 4, id: 'out-0', type: 'source', position: Position.Right }
];

/** Null: the label is not shown. */
export function nodeWidth(label: string | null): number {
  if (label === null) return MIN_HEIGHT;
  const known = widths.get(label);
  if (known !== undefined) return known;
  const width = Math.min(MAX_WIDTH, Math.max(MIN_WIDTH, stepped(textWidth(label) + BESIDE_LABEL)));
  widths.set(label, width);
  return width;
}

function textWidth(text: string): number {
  if (context === undefined) {
    context = document.createElement('canvas').getContext('2d');
    const family = getComputedStyle(document.body).getPropertyValue('--jp-ui-font-family');
    if (context) context.font = `13px ${family || 'system-ui, sans-serif'}`;
  }
  return context?.measureText(text).width ?? text.length * CHARACTER;
}
