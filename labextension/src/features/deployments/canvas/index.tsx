/** Deploying from the canvas: commands, placement, and the state of the deployment. */

import type { CanvasFeature } from '../../../canvas/features.js';
import type { EditorCommand } from '../../../canvas/commands/command.js';
import { DeployDialog } from './DeployDialog.js';
import { deployChecked } from './deploying.js';
import { NodePlace } from './NodePlace.js';
import { placementPart } from './Placement.js';
import { RolloutBar } from './RolloutBar.js';
import { UrlBar } from './UrlList.js';

const COMMANDS: readonly EditorCommand[] = [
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
    submenu: 'for-tab',
    offered: ({ host }) => host.capabilities.deploy && host.placing !== undefined,
    run: ({ ui, host: { placing } }) => {
      if (placing)
        ui.set({ dialog: { kind: 'feature', render: () => <DeployDialog placing={placing} /> } });
    }
  }
];

const feature: CanvasFeature = {
  commands: [{ after: 'run', items: COMMANDS }],
  buttons: [{ after: 'run', items: COMMANDS }],
  slots: { bars: [RolloutBar, UrlBar], nodeFooters: [NodePlace], formParts: [placementPart] }
};

export default feature;
