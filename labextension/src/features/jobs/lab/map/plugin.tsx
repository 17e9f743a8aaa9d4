/** The JupyterLab plugin that opens the map of jobs in a tab, one for each space of a hub. */

import {
  ILayoutRestorer,
  type JupyterFrontEnd,
  type JupyterFrontEndPlugin
} from '@jupyterlab/application';
import { ICommandPalette, MainAreaWidget, WidgetTracker } from '@jupyterlab/apputils';
import { Api } from '../../../../lab/api.js';
import { CATEGORY, NO_ARGUMENTS } from '../../../../lab/commands.js';
import { flowIcon } from '../../../../lab/icon.js';
import { saveIfChanged } from '../../../../lab/saving.js';
import { SidePanel } from '../../../../lab/sidebar/SidePanel.js';
import { openFile } from '../openFile.js';
import { JobsStore, SHOW_MAP } from '../store.js';
import { MapView } from './MapView.js';

const COMMAND = 'vgd:show-job-map';

function tabOf(store: JobsStore, space: string): MainAreaWidget {
  const content = new SidePanel({
    id: `vgd-job-map${space}`,
    icon: flowIcon,
    caption: 'VisualGridDev: jobs and their datasets',
    store,
    view: () => <MapView store={store} />
  });
  content.addClass('vgd-jobmap-tab');
  content.title.label = space ? `Job map: ${space}` : 'Job map';
  store.show(true);
  return new MainAreaWidget({ content });
}

export const mapPlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:job-map',
  description: 'Shows all jobs with the datasets that they read and write.',
  autoStart: true,
  optional: [ICommandPalette, ILayoutRestorer],
  activate: (
    app: JupyterFrontEnd,
    palette: ICommandPalette | null,
    restorer: ILayoutRestorer | null
  ) => {
    const tracker = new WidgetTracker<MainAreaWidget>({ namespace: 'vgd-job-map' });
    const panels = new Map<string, MainAreaWidget>();
    const show = (store: JobsStore): void => {
      const space = store.api.space ?? '';
      let panel = panels.get(space);
      if (!panel || panel.isDisposed) {
        panel = tabOf(store.twin(), space);
        panels.set(space, panel);
        app.shell.add(panel, 'main');
        if (!space) void tracker.add(panel);
      }
      app.shell.activateById(panel.id);
    };
    window.addEventListener(SHOW_MAP, event => {
      show((event as CustomEvent<JobsStore>).detail);
    });
    app.commands.addCommand(COMMAND, {
      label: 'Show Job Map',
      describedBy: { args: NO_ARGUMENTS },
      execute: () => {
        const open = (path: string, isCopy?: boolean): void => void openFile(app, path, isCopy);
        const api = new Api(app.serviceManager.serverSettings);
        show(new JobsStore(api, open, path => saveIfChanged(app, path)));
      }
    });
    palette?.addItem({ command: COMMAND, category: CATEGORY });
    void restorer?.restore(tracker, { command: COMMAND, name: () => 'job-map' });
  }
};
