/** Loads the frames and the items of loops, but only for a tab that has a loop. */

import { ViewportPortal } from '@xyflow/react';
import { useMemo, type JSX } from 'react';
import { useEditor, useSnapshot } from '../../../../canvas/context.js';
import type { Graph } from '../../../../canvas/graph.js';
import { tabOf, type Entry } from '../../../../model/entry.js';
import { builtinType } from '../../../../model/palette.js';
import { FramePane } from './FramePane.js';
import { ItemsPane } from './ItemsPane.js';

function useLoopStarts(): Entry[] {
  const { store, palette, ui } = useEditor();
  const { entries } = useSnapshot(store);
  return useMemo(
    () =>
      entries.filter(
        entry =>
          builtinType(palette, entry.type) === 'for each' &&
          tabOf(entry) === ui.tab &&
          entry['d'] !== true
      ),
    [entries, palette, ui.tab]
  );
}

export function LoopFrames({ graph }: { readonly graph: Graph }): JSX.Element[] {
  return useLoopStarts().map(start => (
    <ViewportPortal key={start.id}>
      <div className="vgd-loop-slot">
        <FramePane {...{ start, graph }} />
      </div>
    </ViewportPortal>
  ));
}

export function LoopItems(): JSX.Element[] {
  return useLoopStarts().map(start => (
    <div className="vgd-loop-slot" key={start.id}>
      <ItemsPane start={start} />
    </div>
  ));
}
