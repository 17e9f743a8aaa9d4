/** A hook that returns the positions of the current tab's chart previews. */

import { useStore } from '@xyflow/react';
import type { DisplayEvent } from '../../model/frames.js';
import { useEditor, useLive } from '../context.js';
import type { CanvasNode } from '../drawn.js';
import { placePictures, type PlacedPicture } from './pictures.js';

const NONE: readonly PlacedPicture[] = [];

interface Placed {
  readonly displays: readonly DisplayEvent[];
  readonly pictures: readonly PlacedPicture[];
}

/** Caches the positions, which every wire and preview requests on each drag step. */
const placed = new WeakMap<readonly CanvasNode[], Placed>();

function picturesOf(
  nodes: readonly CanvasNode[],
  displays: readonly DisplayEvent[]
): readonly PlacedPicture[] {
  if (displays.length === 0) return NONE;
  const known = placed.get(nodes);
  if (known?.displays === displays) return known.pictures;
  const pictures = placePictures(nodes, new Set(displays.map(({ node }) => node)));
  placed.set(nodes, { displays, pictures });
  return pictures;
}

const same = (one: readonly PlacedPicture[], other: readonly PlacedPicture[]): boolean =>
  one === other || JSON.stringify(one) === JSON.stringify(other);

export function usePictures(): readonly PlacedPicture[] {
  const { live } = useEditor();
  const displays = useLive(live, store => store.displays(), 'displays');
  return useStore(state => picturesOf(state.nodes as CanvasNode[], displays), same);
}
