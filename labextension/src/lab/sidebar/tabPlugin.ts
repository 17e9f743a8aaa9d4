/** Creates a plugin that shows a panel as a main-area tab, with a command that opens it. */

import {
  ILayoutRestorer,
  type JupyterFrontEnd,
  type JupyterFrontEndPlugin
} from '@jupyterlab/application';
import { ICommandPalette, MainAreaWidget, WidgetTracker } from '@jupyterlab/apputils';
import { Api } from '../api.js';
import { CATEGORY, NO_ARGUMENTS } from '../commands.js';
import { SidePanel, type PanelOptions } from './SidePanel.js';

interface TabOptions extends Pick<PanelOptions, 'icon' | 'caption'> {
  /** The command is `vgd:show-NAME`. */
  readonly name: string;
  readonly label: string;
  readonly description: string;
  /** Called once; the result is called whenever the tab is opened. */
  readonly prepare: (api: Api) => () => Pick<PanelOptions, 'store' | 'view'>;
}

export function tabPlugin(options: TabOptions): JupyterFrontEndPlugin<void> {
  const { name, label, description, caption, icon } = options;
  const [id, command] = [`vgd-${name}`, `vgd:show-${name}`];
  return {
    id: `@visualgriddev/labextension:${name}`,
    description,
    autoStart: true,
    optional: [ICommandPalette, ILayoutRestorer],
    activate: (
      app: JupyterFrontEnd,
      palette: ICommandPalette | null,
      restorer: ILayoutRestorer | null
    ) => {
      const create = options.prepare(new Api(app.serviceManager.serverSettings));
      const tracker = new WidgetTracker<MainAreaWidget<SidePanel>>({ namespace: id });

      const open = (): MainAreaWidget<SidePanel> => {
        const { store, view } = create();
        const content = new SidePanel({ id, icon, caption, store, view });
        content.title.label = label;
        const tab = new MainAreaWidget({ content });
        void tracker.add(tab);
        app.shell.add(tab, 'main', { type: 'VisualGridDev' });
        store.show(content.isVisible);
        return tab;
      };

      app.commands.addCommand(command, {
        label: args => (args['isPalette'] === true ? `Show ${label}` : label),
        caption,
        icon,
        describedBy: { args: NO_ARGUMENTS },
        execute: () => {
          const tab = tracker.find(() => true) ?? open();
          app.shell.activateById(tab.id);
          return tab;
        }
      });
      palette?.addItem({ command, category: CATEGORY, args: { isPalette: true } });
      void restorer?.restore(tracker, { command, name: () => name });
    }
  };
}
