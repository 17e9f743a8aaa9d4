/** A hook that returns the positions of the current tab's chart previews. */

import { useEqualSelector, useNodesStore } from '@xyflow/react';
import type { DisplayEvent } from '../../model/frames.js';
import { useServices, useLive } from '../context.js';
import type { CanvasNode } from '../elements.js';
import { placePreviews, type PlacedPreview } from './previews.js';

const NONE: readonly PlacedPreview[] = [];

interface Placed {
  readonly displays: readonly DisplayEvent[];
  readonly pictures: readonly PlacedPreview[];
}

/** Caches the positions, which every wire and preview requests on each drag step. */
const placed = new WeakMap<readonly CanvasNode[], Placed>();

function previewsOf(
  nodes: readonly CanvasNode[],
  displays: readonly DisplayEvent[]
): readonly PlacedPreview[] {
  if (displays.length === 0) return NONE;
  const known = placed.get(nodes);
  if (known?.displays === displays) return known.pictures;
  const pictures = placePreviews(nodes, new Set(displays.map(({ node }) => node)));
  placed.set(nodes, { displays, pictures });
  return pictures;
}

const same = (one: readonly PlacedPreview[], other: readonly PlacedPreview[]): boolean =>
  one === other || JSON.stringify(one) === JSON.stringify(other);

export function usePreviews(): readonly PlacedPreview[] {
  const { live } = useServices();
  const displays = useLive(live, store => store.displays(), 'displays');
  return useNodesStore(
    useEqualSelector(({ nodes }) => previewsOf(nodes as CanvasNode[], displays), same)
  );
}
