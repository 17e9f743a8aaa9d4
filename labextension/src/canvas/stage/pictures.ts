/** Places each chart preview below or above its node, where it covers nothing. */

import type { Box } from '../../model/groups.js';
import { isClear, PICTURE } from '../../model/pictures.js';
import type { CanvasNode } from '../drawn.js';

export interface PlacedPicture {
  readonly node: string;
  /** `none` means that it would cover something, so it starts collapsed. */
  readonly side: 'below' | 'above' | 'none';
  readonly picture: Box;
  /** The picture and its node. */
  readonly box: Box;
}

function boxOfNode({ position, width = 0, height = 0 }: CanvasNode): Box {
  return { x: position.x - width / 2, y: position.y - height / 2, w: width, h: height };
}

export function placePictures(
  nodes: readonly CanvasNode[],
  displayed: ReadonlySet<string>
): readonly PlacedPicture[] {
  const boxes = new Map(
    nodes.filter(({ type }) => type !== 'frame').map(node => [node.id, boxOfNode(node)])
  );
  const pictures: PlacedPicture[] = [];
  for (const [node, box] of boxes) {
    if (!displayed.has(node)) continue;
    const others = [...boxes].flatMap(([id, other]) => (id === node ? [] : [other]));
    const there = [...others, ...pictures.map(picture => picture.box)];
    const { x, y, h } = box;
    const [below, above] = [y + h, y - PICTURE.height].map((top): Box => {
      return { x, y: top, w: PICTURE.width, h: PICTURE.height };
    }) as [Box, Box];
    const side = isClear(below, there) ? 'below' : isClear(above, there) ? 'above' : 'none';
    const picture = side === 'above' ? above : below;
    const whole = {
      ...{ x, y: Math.min(y, picture.y) },
      ...{ w: Math.max(box.w, PICTURE.width), h: h + PICTURE.height }
    };
    pictures.push({ node, side, picture, box: side === 'none' ? box : whole });
  }
  return pictures;
}
