/** The `EditorState` type: the stores, palette, graph and host that actions and commands read. */

import type { FlowSnapshot, FlowStore } from '../model/flow.js';
import type { LiveStore } from '../model/live.js';
import type { Palette } from '../model/palette.js';
import type { Graph } from './graph.js';
import type { Host } from './host.js';
import type { Ui } from './ui.js';

export interface EditorState {
  readonly store: FlowStore;
  readonly snapshot: FlowSnapshot;
  readonly palette: Palette;
  readonly live: LiveStore;
  readonly graph: Graph;
  readonly ui: Ui;
  readonly host: Host;
  /** The current tab is read-only. */
  readonly locked: boolean;
}
