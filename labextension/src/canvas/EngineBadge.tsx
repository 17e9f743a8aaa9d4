/** A badge that names the engine running the current tab. Python-only flows have none. */

import type { JSX } from 'react';
import type { TabEngine } from '../model/frames.js';
import { useEditor, useLive } from './context.js';

export function engineText({ name, reason }: TabEngine): string {
  return `This tab runs on the ${name} engine. ${reason}`.trim();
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
