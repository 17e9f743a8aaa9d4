/** Places each chart preview below or above its node, where it covers nothing. */

import type { Box } from '../../model/groups.js';
import { isClear, PREVIEW } from '../../model/previewSpace.js';
import type { CanvasNode } from '../elements.js';

export interface PlacedPreview {
  readonly node: string;
  /** `none` means that it would cover something, so it starts collapsed. */
  readonly side: 'below' | 'above' | 'none';
  readonly picture: Box;
  /** The box around the preview and its node. */
  readonly box: Box;
}

export function boxOfNode({ position, width = 0, height = 0 }: CanvasNode): Box {
  return { x: position.x - width / 2, y: position.y - height / 2, w: width, h: height };
}

export function placePreviews(
  nodes: readonly CanvasNode[],
  displayed: ReadonlySet<string>
): readonly PlacedPreview[] {
  const boxes = new Map(
    nodes.filter(({ type }) => type !== 'frame').map(node => [node.id, boxOfNode(node)])
  );
  const pictures: PlacedPreview[] = [];
  for (const [node, box] of boxes) {
    if (!displayed.has(node)) continue;
    const others = [...boxes].flatMap(([id, other]) => (id === node ? [] : [other]));
    const there = [...others, ...pictures.map(picture => picture.box)];
    const { x, y, h } = box;
    const [below, above] = [y + h, y - PREVIEW.height].map((top): Box => {
      return { x, y: top, w: PREVIEW.width, h: PREVIEW.height };
    }) as [Box, Box];
    const side = isClear(below, there) ? 'below' : isClear(above, there) ? 'above' : 'none';
    const picture = side === 'above' ? above : below;
    const whole = {
      ...{ x, y: Math.min(y, picture.y) },
      ...{ w: Math.max(box.w, PREVIEW.width), h: h + PREVIEW.height }
    };
    pictures.push({ node, side, picture, box: side === 'none' ? box : whole });
  }
  return pictures;
}
