/** The JupyterLab plugin that adds the Operations tab. */

import { LabIcon } from '@jupyterlab/ui-components';
import { tabPlugin } from '../../../lab/sidebar/tabPlugin.js';
import { OperationsView } from './OperationsView.js';
import { PlotlyContext } from './Plot.js';
import { plotlyLoader } from '../../../lab/figures/plotly.js';
import { OperationsStore } from './store.js';
import type { LabFeature } from '../../../lab/features.js';

const icon = new LabIcon({
  name: 'visualgriddev:operations',
  svgstr: `<svg xmlns="http://www.w3.org/2000/svg" width="16" height="16" viewBox="0 0 24 24">
  <rect x="1" y="3" width="22" height="18" rx="3" fill="#2b87da"/>
  <path d="M4 13h4l2.5-6 3.5 10 2-4h4" fill="none" stroke="#fff" stroke-width="1.8" stroke-linecap="round" stroke-linejoin="round"/>
</svg>`
});

const operationsPlugin = tabPlugin({
  name: 'operations',
  label: 'Operations',
  caption: 'VisualGridDev: monitor deployed flows',
  description: 'Shows the health, events, and remedies of deployed flows.',
  icon,
  prepare: api => {
    const loadPlotly = plotlyLoader(() => api.file(['plotly.js']));
    return () => {
      const store = new OperationsStore(api);
      const view = () => (
        <PlotlyContext.Provider value={loadPlotly}>
          <OperationsView store={store} />
        </PlotlyContext.Provider>
      );
      return { store, view };
    };
  }
});

export default { plugins: [operationsPlugin] } satisfies LabFeature;
