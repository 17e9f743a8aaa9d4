/** The JupyterLab actions of the Spaces panel: opens canvas tabs, copies files, shows dialogs. */

import type { JupyterFrontEnd } from '@jupyterlab/application';
import { Dialog, Notification, showDialog, type IThemeManager } from '@jupyterlab/apputils';
import type { JSX } from 'react';
import { reasonOf } from '../../../model/reason.js';
import type { Membership } from '../../../model/spaces.js';
import type { Api } from '../../../lab/api.js';
import { FileCopier } from './fileCopier.js';
import type { HubActions, Shareable, SpaceItem } from '../../../lab/spaces.js';
import { SpaceCanvas } from './SpaceCanvas.js';
import { ShareForm } from './ShareForm.js';

export const PANEL = 'vgd-spaces';

/** Options for confirmation notifications, which close automatically. */
export const CONFIRMING = { autoClose: 6000 };

export class LabHubActions implements HubActions {
  private readonly copier: FileCopier;

  constructor(
    private readonly app: JupyterFrontEnd,
    private readonly api: Api,
    private readonly themes: IThemeManager | null,
    private readonly membership: () => Membership
  ) {
    this.copier = new FileCopier(app.serviceManager.contents, api);
  }

  shareForm(item: Shareable): JSX.Element {
    return <ShareForm {...item} />;
  }

  showSpaces(): void {
    this.app.shell.activateById(PANEL);
  }

  showCanvas(shown: SpaceItem): void {
    const { shell } = this.app;
    const id = `vgd-space-${encodeURIComponent(`${shown.space}/${shown.kind}/${shown.name}`)}`;
    if (![...shell.widgets('main')].some(widget => widget.id === id)) {
      const canvas = new SpaceCanvas(this.api, shown, this.themes, () =>
        confirm(
          'Discard your changes?',
          `Your changes to ${shown.name} have not been saved.`,
          'Discard'
        )
      );
      canvas.id = id;
      shell.add(canvas, 'main');
    }
    shell.activateById(id);
  }

  openFile(space: string, path: string): void {
    const { permissions } = this.membership().spaces.find(({ name }) => name === space) ?? {};
    if (permissions && path.endsWith('.flow.json')) {
      this.showCanvas({ space, kind: 'flow', name: path, permissions });
      return;
    }
    this.openCopy(space, path).catch((error: unknown) => {
      Notification.error(reasonOf(error), { autoClose: false });
    });
  }

  copyToGroup(space: string, path: string): Promise<string> {
    return this.copier.copyToGroup(space, this.membership().user, path);
  }

  private async openCopy(space: string, path: string): Promise<void> {
    const question = `Your copy of ${path} differs from the file in ${space}.`;
    const own = await this.copier.fetch(space, path, () =>
      confirm('Replace your copy?', question, 'Replace', 'Keep mine')
    );
    Notification.info(`This is your copy, in the folder ${space}.`, CONFIRMING);
    await this.app.commands.execute('docmanager:open', { path: own });
  }
}

async function confirm(title: string, body: string, yes: string, no = 'Cancel'): Promise<boolean> {
  const buttons = [Dialog.cancelButton({ label: no }), Dialog.warnButton({ label: yes })];
  return (await showDialog({ title, body, buttons, defaultButton: 0 })).button.accept;
}
