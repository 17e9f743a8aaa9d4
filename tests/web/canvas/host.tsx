/** Draws the editor with a document of its own, for tests of the canvas. */

import { render } from '@testing-library/react';
import { vi } from 'vitest';
import { FlowEditor, type CommandRunner } from '../../../labextension/src/canvas/FlowEditor.js';
import type { Host } from '../../../labextension/src/canvas/host.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import { Live } from '../../../labextension/src/model/live.js';
import { arrange } from '../../../labextension/src/model/layout.js';
import { fakeHost } from '../fakeHost.js';
import { ENTRIES, PALETTE } from '../samples.js';

export interface Shown {
  readonly doc: FlowDoc;
  readonly live: Live;
  readonly host: Host;
  readonly run: (id: string) => void;
  readonly isEnabled: (id: string) => boolean;
  readonly ids: () => string[];
}

export function showEditor(
  entries: readonly unknown[] = ENTRIES,
  palette = PALETTE,
  parts: Partial<Host> = {}
): Shown {
  const doc = new FlowDoc();
  doc.load(JSON.stringify(entries));
  const live = new Live(callback => {
    callback();
  });
  const host = fakeHost({
    title: 'sample',
    keepKeys: true,
    capabilities: { run: true, stop: true, press: true, deploy: false },
    extras: () => Promise.resolve({ arrange, codeEditor: vi.fn() }),
    ...parts
  });
  const runner: { now: CommandRunner | null } = { now: null };
  const keep = (commands: CommandRunner | null): void => {
    runner.now = commands;
  };
  render(<FlowEditor {...{ store: doc, live, palette, host, dark: false, onCommands: keep }} />);
  return {
    ...{ doc, live, host },
    run: id => runner.now?.run(id),
    isEnabled: id => runner.now?.isEnabled(id) ?? false,
    ids: () => doc.getSnapshot().entries.map(entry => entry.id)
  };
}
