/**
 * Shows a report in a sandboxed iframe. Its scripts can access neither JupyterLab nor the network.
 */

import type { DocumentRegistry } from '@jupyterlab/docregistry';
import { Widget } from '@lumino/widgets';
import { offlinePage } from '../../../model/offlinePage.js';

export class ReportPage extends Widget {
  private readonly frame = document.createElement('iframe');
  private theme: 'light' | 'dark' = 'light';

  constructor(private readonly context: DocumentRegistry.Context) {
    super();
    const { frame } = this;
    frame.setAttribute('sandbox', 'allow-scripts allow-modals allow-popups');
    frame.title = 'Report';
    frame.dataset['testid'] = 'report-page';
    frame.style.cssText = 'width: 100%; height: 100%; border: 0; display: block';
    this.addClass('jp-IFrame'); // JupyterLab covers these while a tab is dragged
    this.node.append(frame);
    void context.ready.then(() => {
      this.draw();
      context.model.contentChanged.connect(() => {
        this.draw();
      }, this);
    });
  }

  setDark(isDark: boolean): void {
    this.theme = isDark ? 'dark' : 'light';
    if (this.context.isReady) this.draw();
  }

  private draw(): void {
    this.frame.srcdoc = offlinePage(this.context.model.toString(), this.theme);
  }

  /** Opens the browser's dialog for printing, which can save a PDF. */
  print(): void {
    this.frame.contentWindow?.postMessage('print', '*');
  }
}
