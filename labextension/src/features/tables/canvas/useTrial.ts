/** A hook that runs a step on its first rows on request, because a preview must not cost money. */

import { useState } from 'react';
import { useEditor } from '../../../canvas/context.js';
import type { JsonObject } from '../../../model/entry.js';
import { reasonOf } from '../../../model/reason.js';
import type { Table } from '../model/tables.js';
import { addresses } from './usePreview.js';

interface Outcome {
  readonly result?: Table | null;
  readonly estimate?: string;
  readonly error?: string;
}

export interface Trial extends Outcome {
  readonly isRunning: boolean;
  readonly start: () => Promise<void>;
}

/** The outcome is shown only while the form has the values that were tried. */
export function useTrial(draft: string): Trial {
  const { host, store } = useEditor();
  const [isRunning, setRunning] = useState(false);
  const [last, setLast] = useState<{ draft: string; outcome: Outcome } | null>(null);
  const start = async (): Promise<void> => {
    setRunning(true);
    const outcome = await host
      .ask('table.try', {
        flow: store.getSnapshot().entries,
        entry: JSON.parse(draft) as JsonObject,
        addresses: [...addresses]
      })
      .catch((error: unknown) => ({ error: reasonOf(error) }));
    setLast({ draft, outcome: outcome as Outcome });
    setRunning(false);
  };
  return { ...(last?.draft === draft ? last.outcome : {}), isRunning, start };
}
