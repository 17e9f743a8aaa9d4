/** Registers the "Publish as" commands, the Calls panel and the control for tool arguments. */

import type { CanvasFeature } from '../../../canvas/features.js';
import { ArgumentsInput } from './ArgumentsInput.js';
import { CallsPanel } from './CallsPanel.js';
import { OFFER_COMMANDS } from './publishCommands.js';

const feature: CanvasFeature = {
  commands: [{ before: 'list-commands', items: OFFER_COMMANDS }],
  submenus: [
    {
      place: 'pane',
      before: 'for-view',
      items: [{ id: 'for-offer', label: 'Publish as', icon: 'plug' }]
    }
  ],
  panels: [
    {
      before: 'trace',
      items: [
        {
          id: 'calls',
          title: 'Calls',
          label: 'Calls and dead-letter queue',
          icon: 'plug',
          family: 'watch',
          statusLink: {
            types: /^(call|a2a send|mcp (tool|resource|prompt))$/,
            title: 'Show calls and dead-letter queue'
          },
          Body: CallsPanel
        }
      ]
    }
  ],
  controls: { arguments: ArgumentsInput }
};

export default feature;
