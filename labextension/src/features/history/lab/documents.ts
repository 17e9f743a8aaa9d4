/** Opens, saves and creates flow documents and pins outputs in them, to retry or debug a run. */

import type { JupyterFrontEnd } from '@jupyterlab/application';
import { Notification } from '@jupyterlab/apputils';
import { FlowDocument } from '../../../lab/flowDocument.js';
import { saveIfChanged } from '../../../lab/saving.js';
import type { JsonObject } from '../../../model/entry.js';
import { setPin } from '../../../model/pins.js';

export class Documents {
  constructor(private readonly app: JupyterFrontEnd) {}

  async open(path: string): Promise<FlowDocument> {
    const args = { path, factory: 'Visual Flow' };
    const widget: unknown = await this.app.commands.execute('docmanager:open', args);
    if (!(widget instanceof FlowDocument)) throw new Error(`Cannot open ${path} as a flow.`);
    await widget.context.ready;
    return widget;
  }

  /** Saves a flow that is open with changes, so that a retry runs what the user sees. */
  save(path: string): Promise<void> {
    return saveIfChanged(this.app, path);
  }

  /** Writes a flow that has no file to a new one, and returns its path. */
  async create(name: string, flow: unknown): Promise<string> {
    const { contents } = this.app.serviceManager;
    const listing = (await contents.get('')).content as readonly { readonly name: string }[];
    const stem = `${name.replace(/(\.flow)?\.json$/, '').replaceAll(/[\\/:]/g, '-')}-debug`;
    let path = `${stem}.flow.json`;
    for (let number = 2; listing.some(file => file.name === path); number += 1) {
      path = `${stem}-${number}.flow.json`;
    }
    const content = JSON.stringify(flow, null, 2);
    await contents.save(path, { type: 'file', format: 'text', content });
    return path;
  }

  /** Opens a flow and pins outputs in it, as one step that can be undone. */
  async pin(
    path: string,
    pins: Readonly<Record<string, JsonObject>>,
    note: string,
    isSample: boolean
  ): Promise<void> {
    const document = await this.open(path);
    document.context.model.sharedModel.flow.change(writer => {
      for (const [id, pin] of Object.entries(pins)) setPin(writer, id, pin);
    });
    // JupyterLab cuts a notification at 140 characters
    for (const sentence of note.split(/(?<=\.) (?=The pin)/)) {
      Notification.emit(sentence, isSample ? 'warning' : 'info', { autoClose: !isSample && 8000 });
    }
  }
}
