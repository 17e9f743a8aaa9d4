/** The JupyterLab plugin that adds the sidebar panel of workers and deployments. */

import {
  ILayoutRestorer,
  type JupyterFrontEnd,
  type JupyterFrontEndPlugin
} from '@jupyterlab/application';
import { ICommandPalette } from '@jupyterlab/apputils';
import { LabIcon } from '@jupyterlab/ui-components';
import { Api } from '../../../lab/api.js';
import { addSidePanel, SidePanel } from '../../../lab/sidebar/SidePanel.js';
import { HubContext, IHub, type Hub } from '../../../lab/spaces.js';
import { pagesPlugin } from './pages.js';
import { ClusterView } from './ClusterView.js';
import { ClusterStore } from './store.js';
import type { LabFeature } from '../../../lab/features.js';
import { fileDeployer } from './deployment.js';

// The cluster icon: one machine connected to two others.

const SVG = `<svg xmlns="http://www.w3.org/2000/svg" width="16" height="16" viewBox="0 0 24 24">
  <g class="jp-icon3" fill="#616161">
    <rect x="7" y="2" width="10" height="7" rx="2"/>
    <rect x="1" y="15" width="10" height="7" rx="2"/>
    <rect x="13" y="15" width="10" height="7" rx="2"/>
    <path d="M11 9h2v2h6v4h-2v-2H7v2H5v-4h6z"/>
  </g>
</svg>`;

const clusterIcon = new LabIcon({ name: 'visualgriddev:cluster', svgstr: SVG });

const clusterPlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:cluster',
  description: 'Shows workers and deployments in the sidebar.',
  autoStart: true,
  optional: [ICommandPalette, ILayoutRestorer, IHub],
  activate: (
    app: JupyterFrontEnd,
    palette: ICommandPalette | null,
    restorer: ILayoutRestorer | null,
    hub: Hub | null
  ) => {
    const store = new ClusterStore(new Api(app.serviceManager.serverSettings));
    const panel = new SidePanel({
      id: 'vgd-cluster',
      icon: clusterIcon,
      caption: 'VisualGridDev: workers and deployments',
      store,
      view: () => (
        <HubContext.Provider value={hub}>
          <ClusterView store={store} />
        </HubContext.Provider>
      )
    });
    // after the file browser, the running kernels and the table of contents
    const options = {
      command: 'vgd:show-cluster',
      label: 'Show Workers and Deployments',
      rank: 500
    };
    addSidePanel(app, panel, options, palette, restorer);
  }
};

export default {
  plugins: [clusterPlugin, pagesPlugin],
  deployer: fileDeployer
} satisfies LabFeature;
