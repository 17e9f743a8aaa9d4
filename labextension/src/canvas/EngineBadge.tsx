/** A badge that names the engine running the current tab. Python-only flows have none. */

import type { JSX } from 'react';
import { tabOf, type Entry } from '../model/entry.js';
import type { TabEngine } from '../model/frames.js';
import { useEditor, useLive } from './context.js';

export function engineText({ name, reason }: TabEngine): string {
  return `This tab runs on the ${name} engine. ${reason}`.trim();
}

const ENGINE_NOTES = {
  Python: 'This JavaScript runs in the built-in (Python) engine, without Node-RED.',
  'Node-RED': "This JavaScript runs in Node-RED's runtime."
};

/** Names the engine of a JavaScript function in its form. */
export function EngineNote({ entry }: { readonly entry: Entry }): JSX.Element | null {
  const { live } = useEditor();
  const engines = useLive(live, store => store.engines(), 'engines');
  const isRunning = useLive(live, store => store.state().running, 'state');
  if (entry.type !== 'function' || entry['language'] === 'python') return null;
  const inSubflow = [...engines].find(([id]) => id.endsWith(`-${entry.id}`))?.[1];
  const { name = 'Python', reason = '' } =
    engines.get(entry.id) ?? inSubflow ?? engines.get(tabOf(entry)) ?? {};
  return (
    <p className="vgd-description vgd-form-intro" data-testid="form-engine">
      {isRunning ? `${ENGINE_NOTES[name]} ${reason}` : 'The engine is chosen when the flow starts.'}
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
      {engine.name} engine
    </button>
  );
}
