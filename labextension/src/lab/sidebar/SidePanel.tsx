/** A JupyterLab sidebar panel whose store polls only while the panel is visible. */

import type { ILayoutRestorer, JupyterFrontEnd } from '@jupyterlab/application';
import { ReactWidget, type ICommandPalette } from '@jupyterlab/apputils';
import type { LabIcon } from '@jupyterlab/ui-components';
import type { JSX } from 'react';
import { CATEGORY, NO_ARGUMENTS } from '../commands.js';
import type { SideStore } from './store.js';

export interface PanelOptions {
  readonly id: string;
  readonly icon: LabIcon;
  readonly caption: string;
  readonly store: Pick<SideStore<object>, 'show'>;
  readonly view: () => JSX.Element;
}

export class SidePanel extends ReactWidget {
  constructor(private readonly options: PanelOptions) {
    super();
    this.id = options.id;
    this.addClass('vgd-side-panel');
    this.title.icon = options.icon;
    this.title.caption = options.caption;
    document.addEventListener('visibilitychange', this.onVisibility);
  }

  override dispose(): void {
    if (this.isDisposed) return;
    document.removeEventListener('visibilitychange', this.onVisibility);
    this.options.store.show(false);
    super.dispose();
  }

  protected override onAfterShow(): void {
    this.onVisibility();
  }

  protected override onAfterHide(): void {
    this.onVisibility();
  }

  protected override onActivateRequest(): void {
    this.node.querySelector<HTMLElement>('[data-autofocus], button')?.focus();
  }

  protected override render(): JSX.Element {
    return this.options.view();
  }

  private readonly onVisibility = (): void => {
    this.options.store.show(this.isVisible && !document.hidden);
  };
}

/** Puts a panel into the left side bar, with the command that shows it. */
export function addSidePanel(
  app: JupyterFrontEnd,
  panel: SidePanel,
  options: { readonly command: string; readonly label: string; readonly rank: number },
  palette: ICommandPalette | null,
  restorer: ILayoutRestorer | null
): void {
  app.shell.add(panel, 'left', { rank: options.rank, type: 'VisualGridDev' });
  restorer?.add(panel, panel.id);
  app.commands.addCommand(options.command, {
    label: options.label,
    icon: panel.title.icon,
    describedBy: { args: NO_ARGUMENTS },
    execute: () => {
      app.shell.activateById(panel.id);
    }
  });
  palette?.addItem({ command: options.command, category: CATEGORY });
}
