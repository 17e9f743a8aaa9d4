/** The JupyterLab plugin that opens a stored run in a tab. */

import type { JupyterFrontEnd, JupyterFrontEndPlugin } from '@jupyterlab/application';
import { IThemeManager, ReactWidget } from '@jupyterlab/apputils';
import type { JSX } from 'react';
import { Api } from '../../../lab/api.js';
import type { LabFeature } from '../../../lab/features.js';
import { flowIcon } from '../../../lab/icon.js';
import { pathOf, type Place } from '../model/history.js';
import { Documents } from './documents.js';
import { HistoryView } from './HistoryView.js';
import { OPEN_HISTORY } from './events.js';

/** The tab of one job or deployment; it shows one run or message at a time. */
class HistoryTab extends ReactWidget {
  private visits = 0;

  constructor(
    private readonly api: Api,
    private readonly documents: Documents,
    private readonly themes: IThemeManager | null,
    private place: Place
  ) {
    super();
    this.addClass('vgd-history-tab');
    this.title.label = `History: ${place.name}`;
    this.title.icon = flowIcon;
    this.title.closable = true;
    themes?.themeChanged.connect(this.update, this);
  }

  readonly showPlace = (place: Place): void => {
    this.place = place;
    this.update();
  };

  override dispose(): void {
    this.themes?.themeChanged.disconnect(this.update, this);
    super.dispose();
  }

  protected override onCloseRequest(): void {
    this.dispose();
  }

  protected override onActivateRequest(): void {
    this.node.tabIndex = -1;
    this.node.focus();
  }

  protected override onAfterShow(): void {
    this.visits += 1;
    this.update();
  }

  protected override render(): JSX.Element {
    const { api, documents, themes, place, visits } = this;
    const dark = themes?.theme ? !themes.isLight(themes.theme) : false;
    return (
      <HistoryView
        key={pathOf(place).join('/')}
        {...{ api, documents, place, dark, visits }}
        onPlace={this.showPlace}
      />
    );
  }
}

const historyPlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:history',
  description: 'Shows past job runs and deployment messages on the canvas.',
  autoStart: true,
  optional: [IThemeManager],
  activate: (app: JupyterFrontEnd, themes: IThemeManager | null) => {
    const api = new Api(app.serviceManager.serverSettings);
    const documents = new Documents(app);
    const tabs = new Map<string, HistoryTab>();
    let count = 0;
    window.addEventListener(OPEN_HISTORY, event => {
      const place = (event as CustomEvent<Place>).detail;
      const key = JSON.stringify([place.space, place.job, place.name]);
      let tab = tabs.get(key);
      if (!tab) {
        tab = new HistoryTab(api.inSpace(place.space), documents, themes, place);
        tab.id = `vgd-history-${(count += 1)}`;
        tab.disposed.connect(() => tabs.delete(key));
        tabs.set(key, tab);
        app.shell.add(tab, 'main');
      }
      tab.showPlace(place);
      app.shell.activateById(tab.id);
    });
  }
};

export default { plugins: [historyPlugin] } satisfies LabFeature;
