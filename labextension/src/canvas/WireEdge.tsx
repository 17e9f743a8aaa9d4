/** Renders a wire as a curve that shows message traffic and avoids chart previews. */

import { BaseEdge, getBezierPath, type EdgeProps } from '@xyflow/react';
import { memo, type JSX } from 'react';
import { detour } from '../model/detour.js';
import type { Wire } from './drawn.js';
import { WireFlow } from './overlay/WireFlow.js';
import { usePictures } from './stage/usePictures.js';

const CURVATURE = 0.35;

export const WireEdge = memo(function WireEdge(props: EdgeProps<Wire>): JSX.Element {
  const pictures = usePictures();
  const ends = {
    from: { x: props.sourceX, y: props.sourceY },
    to: { x: props.targetX, y: props.targetY }
  };
  const seen = pictures.filter(({ side }) => side !== 'none');
  const way = seen.length > 0 ? detour(ends, CURVATURE, seen) : null;
  const [curve, x, y] = getBezierPath({ ...props, curvature: CURVATURE });
  const path = way?.path ?? curve;
  const middle = way?.middle ?? { x, y };
  const wire = props.data?.ends;
  return (
    <>
      <BaseEdge path={path} interactionWidth={18} />
      {wire ? <WireFlow ends={wire} path={path} {...middle} /> : null}
    </>
  );
});
