/** A badge that names the engine running the current tab. Python-only flows have none. */

import type { JSX } from 'react';
import { tabOf, type Entry } from '../model/entry.js';
import type { TabEngine } from '../model/frames.js';
import { useEditor, useLive } from './context.js';

const ENGINES = {
  Python: { label: 'Python engine', place: 'on the Python engine' },
  'Node-RED': { label: "Node-RED's runtime", place: "in Node-RED's runtime" }
};

export function engineText({ name, reason }: TabEngine): string {
  return `This tab runs ${ENGINES[name].place}. ${reason}`.trim();
}

/** Names the engine of a JavaScript function in its form. */
export function EngineNote({ entry }: { readonly entry: Entry }): JSX.Element | null {
  const { live } = useEditor();
  const engines = useLive(live, store => store.engines(), 'engines');
  const isRunning = useLive(live, store => store.state().running, 'state');
  if (entry.type !== 'function' || entry['language'] === 'python') return null;
  const inSubflow = [...engines].find(([id]) => id.endsWith(`-${entry.id}`))?.[1];
  const { name = 'Python', reason = 'It does not need Node-RED.' } =
    engines.get(entry.id) ?? inSubflow ?? engines.get(tabOf(entry)) ?? {};
  return (
    <p className="vgd-description vgd-form-intro" data-testid="form-engine">
      {isRunning
        ? `The active version of this code runs ${ENGINES[name].place}. ${reason} Edits may change the engine when they are applied.`
        : 'The engine is chosen when the flow starts.'}
    </p>
  );
}

export function EngineBadge(): JSX.Element | null {
  const { live, ui } = useEditor();
  const engine = useLive(live, store => store.engines(), 'engines').get(ui.tab);
  if (!engine) return null;
  return (
    <button
      type="button"
      className="vgd-engine"
      title={engineText(engine)}
      data-testid="engine"
      onClick={() => {
        live.say('info', engineText(engine));
      }}
    >
      {ENGINES[engine.name].label}
    </button>
  );
}
