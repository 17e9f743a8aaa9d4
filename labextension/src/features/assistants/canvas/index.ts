/** Registers the Assistant's panel and its proposal overlay. */

import type { CanvasFeature } from '../../../canvas/features.js';
import { AssistantPanel } from './AssistantPanel.js';
import { hasAssistant } from './canvases.js';
import { ProposalView } from './ProposalView.js';

const feature: CanvasFeature = {
  buttons: [
    { after: 'record', items: [{ id: 'assistant', when: ({ host }) => hasAssistant(host) }] }
  ],
  panels: [
    {
      before: 'output',
      items: [
        {
          id: 'assistant',
          title: 'Assistant',
          label: 'Assistant',
          icon: 'robot',
          Body: AssistantPanel
        }
      ]
    }
  ],
  slots: { overlays: [ProposalView] }
};

export default feature;
