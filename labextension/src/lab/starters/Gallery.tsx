/** The gallery of starter flows on an empty document. A click loads and runs one. */

import { useEffect, useRef, useState, type JSX } from 'react';
import { useEditor, useSnapshot } from '../../canvas/context.js';
import { isTab, type Entry } from '../../model/entry.js';
import { reasonOf } from '../../model/reason.js';
import { StarterCard } from './StarterCard.js';
import { needsOf, type Starter } from './starters.js';

export interface GalleryProps {
  readonly list: () => Promise<Starter[]>;
  readonly unpack: (name: string) => Promise<Entry[]>;
  /** Returns, once, the name of the starter for which the launcher has made this document. */
  readonly takeChosen: () => string;
}

export function Gallery({ list, unpack, takeChosen }: GalleryProps): JSX.Element | null {
  const { store, live, host, scope } = useEditor();
  const { entries } = useSnapshot(store);
  const [starters, setStarters] = useState<readonly Starter[]>([]);
  const [opening, setOpening] = useState('');
  const open = async (starter: Starter): Promise<void> => {
    setOpening(starter.name);
    try {
      const flow = await unpack(starter.name);
      if (!isBlank(store.getSnapshot().entries)) return; // the user has started editing
      store.change(writer => {
        writer.replace(flow);
      });
      scope().ui.set({ panel: starter.panel || null, paletteOpen: false, figures: false });
      requestAnimationFrame(() => {
        scope().root?.focus({ preventScroll: true });
        scope().actions.view.fit();
      });
      if (starter.install) live.say('error', needsOf(starter));
      else host.run();
    } catch (error) {
      live.say('error', `Could not open the starter flow: ${reasonOf(error)}`);
    } finally {
      setOpening('');
    }
  };
  const latest = useRef(open);
  latest.current = open;
  const canRun = host.capabilities.run;
  useEffect(() => {
    if (!canRun) return;
    list().then(
      listed => {
        setStarters(listed);
        const name = takeChosen();
        const chosen = listed.find(starter => starter.name === name);
        if (chosen) void latest.current(chosen);
      },
      () => undefined // a banner says that the server does not answer
    );
  }, [canRun, list, takeChosen]);
  if (starters.length === 0 || !isBlank(entries)) return null;
  return (
    <section className="vgd-starters" aria-label="Starter flows" data-testid="starters">
      <h3>Or start from an example</h3>
      <div>
        {starters.map(starter => (
          <StarterCard
            key={starter.name}
            starter={starter}
            opening={opening}
            onChoose={() => void open(starter)}
          />
        ))}
      </div>
    </section>
  );
}

/** True for at most one empty tab, so that a starter never overwrites any work. */
function isBlank(entries: readonly Entry[]): boolean {
  return entries.length <= 1 && entries.every(entry => isTab(entry) && !entry['info']);
}
