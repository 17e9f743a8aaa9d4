/** Renders a wire as a curve that shows message traffic and avoids chart previews. */

import { BaseEdge, getBezierPath, type EdgeProps } from '@xyflow/react';
import { memo, type JSX } from 'react';
import { detour } from '../model/detour.js';
import type { Wire } from './elements.js';
import { WireFlow } from './overlay/WireFlow.js';
import { usePreviews } from './stage/usePreviews.js';

const CURVATURE = 0.35;

export const WireEdge = memo(function WireEdge(props: EdgeProps<Wire>): JSX.Element {
  const pictures = usePreviews();
  const ends = {
    from: { x: props.sourceX, y: props.sourceY },
    to: { x: props.targetX, y: props.targetY }
  };
  const seen = pictures.filter(({ side }) => side !== 'none');
  const route = seen.length > 0 ? detour(ends, CURVATURE, seen) : null;
  const [curve, x, y] = getBezierPath({ ...props, curvature: CURVATURE });
  const path = route?.path ?? curve;
  const middle = route?.middle ?? { x, y };
  const wire = props.data?.ends;
  return (
    <>
      <BaseEdge path={path} interactionWidth={18} />
      {wire ? <WireFlow ends={wire} path={path} {...middle} /> : null}
    </>
  );
});
