/** Renders the alignment guides of a dragged node. */

import { ViewportPortal } from '@xyflow/react';
import { useSyncExternalStore, type JSX } from 'react';
import type { Guides } from './guides.js';

const BEYOND = 12;

export function GuideLines({ guides }: { guides: Guides }): JSX.Element | null {
  const lines = useSyncExternalStore(guides.subscribe, guides.now);
  if (lines.length === 0) return null;
  return (
    <ViewportPortal>
      <svg className="vgd-guides" aria-hidden="true">
        {lines.map(({ axis, at, from, to }) => {
          const [low, high] = [from - BEYOND, to + BEYOND];
          const ends =
            axis === 'x'
              ? { x1: at, x2: at, y1: low, y2: high }
              : { x1: low, x2: high, y1: at, y2: at };
          return <line key={axis} {...ends} />;
        })}
      </svg>
    </ViewportPortal>
  );
}
