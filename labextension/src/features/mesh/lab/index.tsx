/** The JupyterLab plugin that adds the Mesh tab. */

import {
  ILayoutRestorer,
  type JupyterFrontEnd,
  type JupyterFrontEndPlugin
} from '@jupyterlab/application';
import { ICommandPalette, WidgetTracker } from '@jupyterlab/apputils';
import { LabIcon } from '@jupyterlab/ui-components';
import { Api } from '../../../lab/api.js';
import { CATEGORY, NO_ARGUMENTS } from '../../../lab/commands.js';
import { SidePanel } from '../../../lab/sidebar/SidePanel.js';
import { MeshView } from './MeshView.js';
import { MeshStore } from './store.js';
import type { LabFeature } from '../../../lab/features.js';

export const SHOW_MESH = 'vgd:show-mesh';

const meshIcon = new LabIcon({
  name: 'visualgriddev:mesh',
  svgstr: `<svg xmlns="http://www.w3.org/2000/svg" width="16" height="16" viewBox="0 0 24 24">
  <path class="jp-icon3" d="M12 4 4 19h16z" fill="none" stroke="#616161" stroke-width="1.6"/>
  <g class="jp-icon3" fill="#616161">
    <circle cx="12" cy="5" r="3.5"/><circle cx="4" cy="19" r="3.5"/><circle cx="20" cy="19" r="3.5"/>
  </g>
</svg>`
});

const meshPlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:mesh',
  description: 'Shows machines, their links, and their flows, live and for the last 24 hours.',
  autoStart: true,
  optional: [ICommandPalette, ILayoutRestorer],
  activate: (
    app: JupyterFrontEnd,
    palette: ICommandPalette | null,
    restorer: ILayoutRestorer | null
  ) => {
    const tracker = new WidgetTracker<MeshPanel>({ namespace: 'vgd-mesh' });
    app.commands.addCommand(SHOW_MESH, {
      label: args => (args['isPalette'] === true ? 'Show Mesh' : 'Mesh'),
      caption: 'Machines, their links, and their flows',
      icon: args => (args['isPalette'] === true ? undefined : meshIcon),
      describedBy: { args: NO_ARGUMENTS },
      execute: async () => {
        let panel = tracker.find(() => true);
        if (!panel) {
          panel = new MeshPanel(app);
          app.shell.add(panel, 'main');
          await tracker.add(panel);
        }
        app.shell.activateById(panel.id);
      }
    });
    palette?.addItem({ command: SHOW_MESH, category: CATEGORY, args: { isPalette: true } });
    void restorer?.restore(tracker, { command: SHOW_MESH, name: () => 'mesh' });
  }
};

class MeshPanel extends SidePanel {
  constructor(app: JupyterFrontEnd) {
    const store = new MeshStore(new Api(app.serviceManager.serverSettings));
    const open = (path: string): void => void app.commands.execute('docmanager:open', { path });
    super({
      id: 'vgd-mesh',
      icon: meshIcon,
      caption: 'VisualGridDev: machines and their links',
      store,
      view: () => <MeshView store={store} openFile={open} />
    });
    this.title.label = 'Mesh';
    this.title.closable = true;
  }

  protected override onAfterAttach(...message: Parameters<SidePanel['processMessage']>): void {
    super.onAfterAttach(...message);
    this.onAfterShow(); // not called for a tab that is attached already visible
  }

  protected override onCloseRequest(): void {
    this.dispose();
  }
}

export default { plugins: [meshPlugin] } satisfies LabFeature;
