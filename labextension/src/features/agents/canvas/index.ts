/** Offering a flow to other programs, and calling their tools and agents. */

import type { CanvasFeature } from '../../../canvas/features.js';
import { ArgumentsInput } from './ArgumentsInput.js';
import { CallsPanel } from './CallsPanel.js';
import { OFFER_COMMANDS } from './offers.js';

const feature: CanvasFeature = {
  commands: [{ before: 'list-commands', items: OFFER_COMMANDS }],
  submenus: [
    {
      place: 'pane',
      before: 'for-view',
      items: [{ id: 'for-offer', label: 'Offer as', icon: 'plug' }]
    }
  ],
  panels: [
    {
      before: 'trace',
      items: [
        {
          id: 'calls',
          title: 'Calls',
          label: 'Calls and dead letters',
          icon: 'plug',
          family: 'watch',
          statusLink: {
            types: /^(call|a2a send|mcp (tool|resource|prompt))$/,
            title: 'Show the calls and dead letters'
          },
          Body: CallsPanel
        }
      ]
    }
  ],
  controls: { arguments: ArgumentsInput }
};

export default feature;
