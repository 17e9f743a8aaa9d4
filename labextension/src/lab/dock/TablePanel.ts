/**
 * The one panel of JupyterLab's layout that shows the data of a canvas, over the whole width.
 *
 * It is only a place: the canvas of the active document renders into it. It is open for a notebook
 * with a docked canvas, unless the user has chosen otherwise for that document.
 *
 * It is in the shell's `down` area, where it never becomes the active tab, so menus and new
 * documents stay with the notebook. One editor at a time renders its data panel or a form's preview
 * there, through a React portal.
 */

import type { ILabShell } from '@jupyterlab/application';
import type { IDocumentWidget } from '@jupyterlab/docregistry';
import { spreadsheetIcon } from '@jupyterlab/ui-components';
import type { Message } from '@lumino/messaging';
import { SplitPanel, Widget } from '@lumino/widgets';
import { FlowDocument } from '../flowDocument.js';
import { isNotebook } from '../output/notebook.js';
import { docks, docksChanged, type Dock } from './docks.js';
import { rememberShare, rememberTable, rememberedShare, rememberedTable } from './memory.js';
import { lendTablePanel, tableSources, tableSourcesChanged } from './tableSources.js';

/** Its part of the height: eight rows in a window of 900 pixels, and five in one of 720. */
const USUAL_SHARE = 0.41;

export class TablePanel extends Widget {
  /** The notebook or flow file that it follows. */
  private document: IDocumentWidget | undefined;

  constructor(private readonly shell: ILabShell) {
    super();
    this.id = 'vgd-table-panel';
    this.addClass('vgd-table-panel');
    this.node.dataset['testid'] = 'table-panel';
    this.title.label = 'Table';
    this.title.icon = spreadsheetIcon;
    this.title.closable = true;
    docksChanged.subscribe(this.follow);
    tableSourcesChanged.subscribe(this.follow);
    shell.currentChanged.connect(this.follow);
    shell.layoutModified.connect(this.follow);
    shell.modeChanged.connect(this.follow);
    shell.node.addEventListener('focusin', this.onFocus);
    window.addEventListener('resize', () => {
      this.takeShare(rememberedShare() ?? USUAL_SHARE);
    });
    this.follow();
  }

  /** The notebook or flow file whose tab or canvas is active. Simple mode has no panel. */
  activeDocument(): IDocumentWidget | undefined {
    const { currentWidget, mode } = this.shell;
    if (mode !== 'multiple-document') return undefined;
    return currentWidget === this ? this.document : documentOf(currentWidget);
  }

  /** Opens or closes the panel for the active document. */
  toggle(): void {
    const active = this.activeDocument();
    if (!active) return;
    const opens = !this.isShownFor(active);
    rememberTable(active.context.path, opens);
    if (!opens) this.parent = null;
    this.follow();
    if (opens) this.shell.activateById(this.id);
  }

  isShownFor(document: IDocumentWidget | undefined): boolean {
    return this.isVisible && document !== undefined && document === this.document;
  }

  protected override onCloseRequest(message: Message): void {
    if (this.document) rememberTable(this.document.context.path, false);
    super.onCloseRequest(message);
    this.follow();
  }

  protected override onAfterShow(): void {
    queueMicrotask(this.follow);
  }

  protected override onAfterHide(): void {
    queueMicrotask(this.follow);
  }

  private readonly follow = (): void => {
    if (this.shell.isHidden) return; // for a moment, while the theme changes
    const isSimple = this.shell.mode !== 'multiple-document';
    const docked = [...docks].map(({ notebook }) => notebook);
    const candidates = isSimple ? [] : [this.activeDocument(), this.document, ...docked];
    this.document = candidates.find(each => each && isInSight(each) && wantsTable(each));
    if (this.document && !this.parent) this.open();
    // a panel that the user has moved elsewhere keeps its place
    if (!this.document && this.splitter()) this.parent = null;
    lendTablePanel(this.node, this.isVisible ? this.source() : undefined);
  };

  private open(): void {
    this.shell.add(this, 'down', { type: 'Flow Table', mode: 'split-bottom', activate: false });
    const splitter = this.splitter();
    if (!splitter) return;
    this.shell.activateById(this.id); // in front of the log console, without taking the focus
    this.takeShare(rememberedShare() ?? USUAL_SHARE);
    splitter.handleMoved.connect(this.onResized, this);
  }

  /** The panel that divides the height between the main area and the down area, if it is there. */
  private splitter(): SplitPanel | undefined {
    const area = this.parent?.parent;
    const splitter = area?.id === 'jp-down-stack' ? area.parent : null;
    return splitter instanceof SplitPanel ? splitter : undefined;
  }

  private takeShare(share: number): void {
    if (this.isVisible) this.splitter()?.setRelativeSizes([1 - share, share]);
  }

  private onResized(splitter: SplitPanel): void {
    const [, share] = splitter.relativeSizes();
    if (share && this.isVisible) rememberShare(share);
  }

  /** The document's canvas that was used last, among those whose tab is in front. */
  private source(): Widget | undefined {
    const tabs = [...this.shell.widgets('main')].filter(
      tab => tab.isVisible && this.document && documentOf(tab) === this.document
    );
    return [...tableSources].findLast(({ node }) => tabs.some(tab => tab.node.contains(node)));
  }

  private readonly onFocus = ({ target }: Event): void => {
    const used = [...tableSources].find(({ node }) => node.contains(target as Node));
    if (!used) return;
    tableSources.delete(used);
    tableSources.add(used);
    this.follow();
  };
}

function documentOf(tab: Widget | null): IDocumentWidget | undefined {
  if (isNotebook(tab) || tab instanceof FlowDocument) return tab;
  return [...docks].find(dock => dock === tab)?.notebook;
}

const docksOf = (document: Widget): Dock[] =>
  [...docks].filter(({ notebook }) => notebook === document);

function isInSight(document: IDocumentWidget): boolean {
  return [document, ...docksOf(document)].some(({ isVisible }) => isVisible);
}

function wantsTable(document: IDocumentWidget): boolean {
  return (
    rememberedTable(document.context.path) ?? docksOf(document).some(dock => !dock.hasOwnTable)
  );
}
