/** The tab in which the toolbar's button shows a notebook's pandas code. No cell is behind it. */

import type { NotebookPanel } from '@jupyterlab/notebook';
import { MessageLoop, type Message } from '@lumino/messaging';
import { Panel } from '@lumino/widgets';
import { NOTEBOOK_CLASS } from '../../../../lab/dock/DockedCanvas.js';
import { docks, docksChanged, hasDock, type Dock } from '../../../../lab/dock/docks.js';
import { isBeside, tabBarOf } from '../../../../lab/dock/placement.js';
import { FlowOutput, type Services } from '../../../../lab/output/FlowOutput.js';
import type { SavedFlow } from '../../../../lab/output/savedFlow.js';
import { newId } from '../../../../model/entry.js';

export class WatchDock extends Panel implements Dock {
  readonly address = { cell: '', title: 'pandas' };
  /** The findings take room above the canvas, and an empty Table panel would leave it too little. */
  readonly hasOwnTable = true;
  widget = '';
  private readonly output: FlowOutput;

  constructor(
    services: Services,
    readonly notebook: NotebookPanel
  ) {
    super();
    this.id = `vgd-dock-${newId()}`;
    this.addClass('vgd-dock');
    this.node.dataset['testid'] = 'watch-dock';
    this.title.label = 'pandas';
    this.title.caption = `The pandas steps of ${notebook.context.path}`;
    this.title.closable = true;
    this.output = new FlowOutput(services, this);
    this.addWidget(this.output);
    notebook.disposed.connect(this.dispose, this);
    notebook.addClass(NOTEBOOK_CLASS);
    MessageLoop.installMessageHook(notebook, this.onNotebookMessage);
    docks.add(this);
  }

  display(saved: SavedFlow): void {
    this.widget = saved.widget;
    this.output.showFlow(saved);
    docksChanged.emit();
  }

  place(): null {
    return null;
  }

  bringToFront(): void {
    const tabs = tabBarOf(this);
    if (tabs && isBeside(this, this.notebook)) tabs.currentTitle = this.title;
  }

  override dispose(): void {
    if (this.isDisposed) return;
    docks.delete(this);
    MessageLoop.removeMessageHook(this.notebook, this.onNotebookMessage);
    if (!hasDock(this.notebook)) this.notebook.removeClass(NOTEBOOK_CLASS);
    super.dispose();
    docksChanged.emit();
  }

  protected override onCloseRequest(): void {
    this.dispose();
  }

  private readonly onNotebookMessage = (_: unknown, { type }: Message): boolean => {
    if (type === 'after-show') this.bringToFront();
    return true; // passes the message on
  };
}
