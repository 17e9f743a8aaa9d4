/** Commands that run the flow, here or on the cluster. */

import { deployChecked } from '../deploying.js';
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
    id: 'deploy',
    label: 'Deploy this flow: the platform keeps it running',
    group: 'Run',
    icon: 'deploy',
    button: { text: 'Deploy', tone: 'accent', priority: Infinity, appliesEditsTo: 'deployment' },
    offered: ({ host }) => host.capabilities.deploy,
    run: scope => {
      deployChecked(scope, () => {
        scope.host.deploy();
      });
    }
  },
  {
    id: 'deploy-to',
    label: 'Deploy with rollout and placement …',
    group: 'Flow',
    icon: 'flask',
    menus: ['pane', 'tab'],
    offered: ({ host }) => host.capabilities.deploy && host.placing !== undefined,
    run: ({ ui }) => {
      ui.set({ dialog: { kind: 'deploy' } });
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
