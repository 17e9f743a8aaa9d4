/** Shows the pages of flows in tabs of JupyterLab, through the server (`page_proxy.py`). */

import type { JupyterFrontEnd, JupyterFrontEndPlugin } from '@jupyterlab/application';
import { MainAreaWidget } from '@jupyterlab/apputils';
import { IFrame, launchIcon, refreshIcon, ToolbarButton } from '@jupyterlab/ui-components';
import { OPENING_PAGE, type PageRequest } from '../../../canvas/openPage.js';
import { isObject, textOf } from '../../../model/entry.js';
import { Api } from '../../../lab/api.js';
import { flowIcon } from '../../../lab/icon.js';

export const pagesPlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:pages',
  description: 'Opens the pages and dashboards of flows in tabs.',
  autoStart: true,
  activate: (app: JupyterFrontEnd) => {
    const api = new Api(app.serviceManager.serverSettings);
    const tabs = new Map<string, MainAreaWidget<IFrame>>();

    const open = async ({ title, page }: PageRequest): Promise<void> => {
      const answer = await api.request('POST', ['pages'], page);
      const address = api.address(isObject(answer) ? textOf(answer['address']) : '');
      let tab = tabs.get(address);
      if (!tab) {
        tab = newTab(title, address);
        const [beside] = tabs.values();
        app.shell.add(tab, 'main', beside ? { ref: beside.id } : { mode: 'split-right' });
        tabs.set(address, tab);
        tab.disposed.connect(() => void tabs.delete(address));
      }
      app.shell.activateById(tab.id);
    };

    window.addEventListener(OPENING_PAGE, event => {
      event.preventDefault();
      const request = (event as CustomEvent<PageRequest>).detail;
      open(request).catch(request.onError);
    });
  }
};

function newTab(title: string, address: string): MainAreaWidget<IFrame> {
  const content = new IFrame({
    sandbox: ['allow-scripts', 'allow-forms', 'allow-modals', 'allow-popups', 'allow-downloads']
  });
  const load = (): void => {
    content.url = address;
  };
  load();
  content.addClass('vgd-page');
  content.node.querySelector('iframe')?.setAttribute('title', title);
  content.title.label = title;
  content.title.icon = flowIcon;
  const tab = new MainAreaWidget({ content });
  const leave = (): void => void window.open(address, '_blank', 'noopener');
  tab.toolbar.addItem(
    'reload',
    new ToolbarButton({ icon: refreshIcon, tooltip: 'Reload', onClick: load })
  );
  tab.toolbar.addItem(
    'window',
    new ToolbarButton({ icon: launchIcon, tooltip: 'Open in new browser tab', onClick: leave })
  );
  return tab;
}
