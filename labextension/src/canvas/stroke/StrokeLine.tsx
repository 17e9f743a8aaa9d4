/** Renders the line and hint of a lasso, cut or junction gesture. */

import type { JSX } from 'react';
import type { Stroke } from './useStroke.js';

const HINTS = {
  lasso: 'Draw around nodes to select them',
  slice: 'Drag across wires to cut them',
  junction: 'Drag across wires to insert junctions'
} as const;

export function StrokeLine({ stroke }: { stroke: Stroke | null }): JSX.Element | null {
  if (!stroke) return null;
  const d = stroke.points.map(({ x, y }, at) => `${at === 0 ? 'M' : 'L'}${x} ${y}`).join(' ');
  return (
    <>
      <svg className="vgd-stroke" data-kind={stroke.kind} data-testid="stroke" aria-hidden="true">
        <path d={stroke.kind === 'lasso' ? `${d} Z` : d} />
      </svg>
      <div className="vgd-hint" role="status">
        {HINTS[stroke.kind]}
      </div>
    </>
  );
}
