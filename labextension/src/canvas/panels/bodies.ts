/** Maps panel IDs to components. It is separate from the panel table, which commands import. */

import type { ComponentType } from 'react';
import type { Graph } from '../graph.js';
import { HelpPanel } from '../HelpPanel.js';
import { OutputPanel } from '../OutputPanel.js';
import { DebugPanel } from '../debug/DebugPanel.js';
import { HistoryPanel } from '../history/HistoryPanel.js';
import { TracePanel } from '../trace/TracePanel.js';
import { BreakpointPanel } from '../watch/BreakpointPanel.js';
import { ContextPanel } from '../watch/ContextPanel.js';
import { RecordingPanel } from '../watch/RecordingPanel.js';
import { TestsPanel } from '../watch/TestsPanel.js';
import { ConfigPanel } from './ConfigPanel.js';
import { FindPanel } from './FindPanel.js';
import { OutlinePanel } from './OutlinePanel.js';
import { ProblemsPanel } from './ProblemsPanel.js';

export type PanelBody = ComponentType<{ readonly graph: Graph }>;

export const BODIES: Record<string, PanelBody> = {
  help: HelpPanel,
  debug: DebugPanel,
  breakpoints: BreakpointPanel,
  recording: RecordingPanel,
  contexts: ContextPanel,
  trace: TracePanel,
  tests: TestsPanel,
  output: OutputPanel,
  history: HistoryPanel,
  outline: OutlinePanel,
  problems: ProblemsPanel,
  config: ConfigPanel,
  find: FindPanel
};
