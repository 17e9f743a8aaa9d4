/** A hook that adds the flow's subflows to the palette, memoized while they are unchanged. */

import { useMemo, useRef } from 'react';
import type { Entry } from '../../model/entry.js';
import type { Palette } from '../../model/palette.js';
import { isSubflow, withSubflows } from '../../model/subflows.js';

export function useFullPalette(palette: Palette, entries: readonly Entry[]): Palette {
  const last = useRef<readonly Entry[]>([]);
  const definitions = useMemo(() => {
    const now = entries.filter(isSubflow);
    const same =
      now.length === last.current.length && now.every((entry, at) => entry === last.current[at]);
    if (!same) last.current = now;
    return last.current;
  }, [entries]);
  return useMemo(() => withSubflows(palette, definitions), [palette, definitions]);
}
