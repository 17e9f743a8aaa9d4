/** Commands that run and stop the flow. */

import { afterForms } from '../form/openForms.js';
import type { EditorCommand } from './command.js';

export const RUN: readonly EditorCommand[] = [
  {
    id: 'run',
    label: ({ live }) => {
      const { running, where } = live.state();
      return running && where === 'kernel' ? 'Restart with the changes' : 'Run the flow here';
    },
    group: 'Run',
    icon: 'run',
    button: { text: 'Run', tone: 'accent', priority: Infinity, appliesEditsTo: 'kernel' },
    keys: ['Mod+Enter'],
    offered: ({ host }) => host.capabilities.run,
    run: scope => {
      afterForms(scope, () => {
        scope.host.run();
      });
    }
  },
  {
    id: 'stop',
    label: ({ live }) =>
      live.state().where === 'deployment' ? 'Stop the deployment' : 'Stop the run',
    group: 'Run',
    icon: 'stop',
    button: { tone: 'danger', priority: Infinity },
    offered: ({ host }) => host.capabilities.stop,
    enabled: ({ live }) => live.state().running,
    run: ({ host }) => {
      host.stop();
    }
  }
];
