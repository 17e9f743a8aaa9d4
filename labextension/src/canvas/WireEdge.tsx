/** Renders a wire as a curve that shows message traffic and avoids nodes and chart previews. */

import { BaseEdge, getBezierPath, Position, useNodesStore, type EdgeProps } from '@xyflow/react';
import { memo, useContext, useMemo, type JSX } from 'react';
import { CURVATURE, detour } from '../model/detour.js';
import { routePath } from '../model/routePath.js';
import type { Wire } from './elements.js';
import { WireFlow } from './overlay/WireFlow.js';
import { useObstacles } from './stage/useObstacles.js';
import { RoutesContext } from './useTidyStore.js';

export const WireEdge = memo(function WireEdge(props: EdgeProps<Wire>): JSX.Element {
  const { sourceX, sourceY, targetX, targetY } = props;
  const direction = props.sourcePosition === Position.Bottom ? 'down' : 'right';
  const ends = useMemo(
    () => ({ from: { x: sourceX, y: sourceY }, to: { x: targetX, y: targetY } }),
    [sourceX, sourceY, targetX, targetY]
  );
  const obstacles = useObstacles(ends, props.source, props.target);
  const reserved = useContext(RoutesContext).get(props.id);
  const isDragged = useNodesStore(({ nodeLookup }) =>
    [props.source, props.target].some(id => reserved && nodeLookup.get(id)?.dragging)
  );
  const route = useMemo(
    () =>
      reserved && !isDragged
        ? routePath(ends, reserved, direction)
        : detour(ends, CURVATURE, obstacles, direction),
    [ends, obstacles, reserved, isDragged, direction]
  );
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
