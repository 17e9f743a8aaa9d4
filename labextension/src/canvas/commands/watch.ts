/** Commands for monitoring a run: problems, metrics and debug messages. */

import { causesOf, type Cause } from '../../model/problems.js';
import type { EditorCommand, Scope } from './command.js';
import { hasNodes } from './command.js';

/** The errors that prevent all or part of the flow from running. */
const errorsOf = ({ live }: Scope): Cause[] =>
  causesOf(live.state().problems).filter(({ severity }) => severity === 'error');

export const WATCH: readonly EditorCommand[] = [
  {
    id: 'next-problem',
    label: 'Go to next problem',
    group: 'Debug',
    icon: 'search',
    enabled: scope => errorsOf(scope).length > 0,
    run: scope => {
      const { actions, graph, live } = scope;
      const steps = errorsOf(scope).flatMap(({ text, places }) =>
        places.map(({ node }) => ({ node, text }))
      );
      const shown = steps.map(({ node }) => graph.selected.has(node)).lastIndexOf(true);
      const next = steps[(shown + 1) % steps.length];
      if (!next) return;
      actions.goTo(next.node);
      const texts = steps.filter(({ node }) => node === next.node).map(({ text }) => text);
      live.say('warn', texts.join(' '));
    }
  },
  {
    id: 'figures',
    label: 'Throughput and latency',
    group: 'Debug',
    icon: 'gauge',
    toggled: ({ ui }) => ui.figures,
    run: ({ ui }) => {
      ui.set({ figures: !ui.figures });
    }
  },
  {
    id: 'heat-map',
    label: 'Execution time heatmap',
    group: 'Debug',
    icon: 'heat',
    toggled: ({ ui }) => ui.heat,
    run: ({ ui }) => {
      ui.set({ heat: !ui.heat });
    }
  },
  {
    id: 'messages-of-node',
    label: 'Show messages from selected nodes',
    group: 'Debug',
    icon: 'filter',
    menus: ['node'],
    enabled: hasNodes,
    run: ({ ui }) => {
      ui.set({ panel: 'debug', debug: { ...ui.debug, nodes: 'selected' } });
    }
  },
  {
    id: 'pause-messages',
    label: ({ ui }) => (ui.frozen ? 'Resume debug messages' : 'Pause debug messages'),
    group: 'Debug',
    icon: 'pause',
    toggled: ({ ui }) => ui.frozen !== null,
    run: ({ ui, live }) => {
      ui.set({ panel: 'debug', frozen: ui.frozen ? null : live.events() });
    }
  },
  {
    id: 'clear-messages',
    label: 'Clear messages',
    group: 'Debug',
    icon: 'trash',
    run: ({ ui, live }) => {
      live.clear();
      ui.set({ frozen: null });
    }
  }
];
