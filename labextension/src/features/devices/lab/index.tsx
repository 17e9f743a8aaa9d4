/** The JupyterLab plugin that adds the Devices tab. */

import { LabIcon } from '@jupyterlab/ui-components';
import type { LabFeature } from '../../../lab/features.js';
import { tabPlugin } from '../../../lab/sidebar/tabPlugin.js';
import { DevicesView } from './DevicesView.js';
import { DeviceStore } from './store.js';

const icon = new LabIcon({
  name: 'visualgriddev:devices',
  svgstr: `<svg xmlns="http://www.w3.org/2000/svg" width="16" height="16" viewBox="0 0 24 24">
  <path class="jp-icon3" fill="#616161" fill-rule="evenodd" d="M5 5h3V1h2v4h4V1h2v4h3v3h4v2h-4v4h4v2h-4v3h-3v4h-2v-4h-4v4H8v-4H5v-3H1v-2h4v-4H1V8h4zm4 4v6h6V9z"/>
</svg>`
});

const devicesPlugin = tabPlugin({
  name: 'devices',
  label: 'Devices',
  caption: 'VisualGridDev: online and offline devices',
  description: 'Lists devices, changes their labels, shows their logs, and restarts them.',
  icon,
  prepare: api => () => {
    const store = new DeviceStore(api);
    return { store, view: () => <DevicesView store={store} /> };
  }
});

export default { plugins: [devicesPlugin] } satisfies LabFeature;
