/** The JupyterLab plugin for hub spaces: the sidebar panel, "Share…" and "Copy to Group…". */

import {
  ILayoutRestorer,
  type JupyterFrontEnd,
  type JupyterFrontEndPlugin
} from '@jupyterlab/application';
import {
  Dialog,
  ICommandPalette,
  InputDialog,
  IThemeManager,
  Notification,
  ReactWidget
} from '@jupyterlab/apputils';
import { LabIcon } from '@jupyterlab/ui-components';
import { reasonOf } from '../../../model/reason.js';
import { groupsWith } from '../../../model/spaces.js';
import { Api } from '../../../lab/api.js';
import { CATEGORY, NO_ARGUMENTS } from '../../../lab/commands.js';
import { allSelectedInBrowser, selectedInBrowser, activePath } from '../../../lab/selectedFile.js';
import { addSidePanel, SidePanel } from '../../../lab/sidebar/SidePanel.js';
import { CONFIRMING, LabHubActions, PANEL } from './hubActions.js';
import { Hub, IHub } from '../../../lab/spaces.js';
import { ShareForm } from './ShareForm.js';
import { SpaceCanvas } from './SpaceCanvas.js';
import { SpacesView } from './SpacesView.js';
import type { LabFeature } from '../../../lab/features.js';

const SHARE = 'vgd:share-flow';
const SAVE = 'vgd:save-shared-flow';

// The icon of spaces: a folder with a person.

const SVG = `<svg xmlns="http://www.w3.org/2000/svg" width="16" height="16" viewBox="0 0 24 24">
  <g class="jp-icon3" fill="#616161">
    <path fill-rule="evenodd" d="M4 4h6l2 2h8a2 2 0 0 1 2 2v10a2 2 0 0 1-2 2H4a2 2 0 0 1-2-2V6c0-1.1.9-2 2-2zm11 4.6a2.3 2.3 0 1 0 0 4.6 2.3 2.3 0 0 0 0-4.6zM10.5 18h9v-1.2c0-1.7-2.6-2.6-4.5-2.6s-4.5.9-4.5 2.6z"/>
  </g>
</svg>`;

const spacesIcon = new LabIcon({ name: 'visualgriddev:spaces', svgstr: SVG });

const spacesPlugin: JupyterFrontEndPlugin<Hub> = {
  id: '@visualgriddev/labextension:spaces',
  description: 'Shows shared items and group spaces in the sidebar when running in JupyterHub.',
  autoStart: true,
  provides: IHub,
  optional: [ICommandPalette, ILayoutRestorer, IThemeManager],
  activate: (
    app: JupyterFrontEnd,
    palette: ICommandPalette | null,
    restorer: ILayoutRestorer | null,
    themes: IThemeManager | null
  ) => {
    const api = new Api(app.serviceManager.serverSettings);
    const hub: Hub = new Hub(api, new LabHubActions(app, api, themes, () => hub.getSnapshot()));
    addShare(app, hub);
    addCopy(app, hub);
    addSave(app);
    void hub.ready.then(() => {
      if (hub.getSnapshot().spaces.length === 0) return;
      const panel = new SidePanel({
        id: PANEL,
        icon: spacesIcon,
        caption: 'VisualGridDev: shared items and group spaces',
        store: hub,
        view: () => <SpacesView hub={hub} />
      });
      const options = {
        command: 'vgd:show-spaces',
        label: 'Show Shared and Group Spaces',
        rank: 502
      };
      addSidePanel(app, panel, options, palette, restorer);
      palette?.addItem({ command: SHARE, category: CATEGORY });
    });
    return hub;
  }
};

/** A dialog that lets its form handle Enter, which would close a standard JupyterLab dialog. */
class FormDialog extends Dialog<unknown> {
  override handleEvent(event: Event): void {
    const isInForm = event.target instanceof Element && event.target.closest('.vgd-share');
    if (!(isInForm && event instanceof KeyboardEvent && event.key === 'Enter')) {
      super.handleEvent(event);
    }
  }
}

function addShare(app: JupyterFrontEnd, hub: Hub): void {
  const own = (): ReadonlySet<string> => hub.getSnapshot().spaces[0]?.permissions ?? new Set();
  const flowOf = (args: Readonly<Record<string, unknown>>): string => {
    const path = args['inBrowser'] === true ? selectedInBrowser(app) : activePath(app);
    return path.endsWith('.flow.json') ? app.serviceManager.contents.localPath(path) : '';
  };
  app.commands.addCommand(SHARE, {
    label: args => (args['inBrowser'] === true ? 'Share…' : 'Share Flow…'),
    icon: spacesIcon,
    describedBy: {
      args: {
        type: 'object',
        properties: {
          inBrowser: { type: 'boolean', description: 'Use the file selected in the file browser' }
        }
      }
    },
    isVisible: () => own().has('spaces:share'),
    isEnabled: args => flowOf(args) !== '',
    execute: args => {
      const path = flowOf(args);
      const body = ReactWidget.create(
        <div className="vgd-side">
          <ShareForm hub={hub} space="" kind="flow" name={path} permissions={own()} />
        </div>
      );
      const buttons = [Dialog.okButton({ label: 'Done' })];
      return new FormDialog({ title: `Share ${path}`, body, buttons, focusNodeSelector: 'input' })
        .launch()
        .then(() => undefined);
    }
  });
}

/** JupyterLab's own command saves only the documents of the user's server. */
function addSave(app: JupyterFrontEnd): void {
  app.commands.addCommand(SAVE, {
    label: 'Save Shared Flow',
    describedBy: { args: NO_ARGUMENTS },
    execute: async () => {
      const tab = app.shell.currentWidget;
      if (tab instanceof SpaceCanvas) await tab.save();
    }
  });
  app.commands.addKeyBinding({ command: SAVE, keys: ['Accel S'], selector: '.vgd-space-canvas' });
}

function addCopy(app: JupyterFrontEnd, hub: Hub): void {
  const groups = (): string[] => groupsWith(hub.getSnapshot(), 'jobs:change');
  app.commands.addCommand('vgd:copy-to-group', {
    label: 'Copy to Group…',
    icon: spacesIcon,
    describedBy: { args: NO_ARGUMENTS },
    isVisible: () => groups().length > 0,
    execute: async () => {
      const paths = allSelectedInBrowser(app).map(path =>
        app.serviceManager.contents.localPath(path)
      );
      const { value: space } = await InputDialog.getItem({
        title: 'Copy to group',
        label: 'Group members can read the copy. It replaces any copy that you made earlier.',
        items: groups(),
        current: Math.max(0, groups().indexOf(paths[0]?.split('/')[0] ?? '')),
        okLabel: 'Copy'
      });
      if (!space) return;
      try {
        const groupPaths = await Promise.all(
          paths.map(path => hub.actions.copyToGroup(space, path))
        );
        Notification.success(`Copied to ${space}: ${groupPaths.join(', ')}`, CONFIRMING);
      } catch (error) {
        Notification.error(reasonOf(error), { autoClose: false });
      }
    }
  });
}

export default { plugins: [spacesPlugin] } satisfies LabFeature;
