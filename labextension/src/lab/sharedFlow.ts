/** The shared model of a flow file; mirrors `vgd_kernel.notebook.ydoc.YFlow`. */

import { YDocument, type FileChange } from '@jupyter/ydoc';
import { FileStyle } from '../model/fileStyle.js';
import { FlowDoc } from '../model/flow.js';

export class SharedFlow extends YDocument<FileChange> {
  readonly flow: FlowDoc;
  /** The formatting of the loaded file. In a collaboration room, its text is under `meta`. */
  private style = new FileStyle('[]\n');

  constructor() {
    super();
    this.flow = new FlowDoc(this.ydoc);
    this.flow.onEdit(own => {
      if (own) this.dirty = true;
      this._changed.emit({ sourceChange: [] });
    });
  }

  static create(): SharedFlow {
    return new SharedFlow();
  }

  get version(): string {
    return '1.0.0';
  }

  /** The `YDocument` of older JupyterLab versions has no such property. */
  override get dirty(): boolean {
    return this.getState('dirty') === true;
  }

  override set dirty(value: boolean) {
    this.transact(() => {
      this.setState('dirty', value);
    }, false);
  }

  /** The text to save, in the file's formatting. An invalid flow is returned unchanged. */
  getSource(): string {
    const { broken, entries } = this.flow.getSnapshot();
    if (broken !== null) return broken;
    const shared = this.ydoc.getMap('meta').get('source');
    if (typeof shared === 'string' && shared !== this.style.source) {
      this.style = new FileStyle(shared);
    }
    return this.style.write(entries);
  }

  setSource(value: unknown): void {
    const text = typeof value === 'string' ? value : JSON.stringify(value);
    this.style = new FileStyle(text);
    this.flow.load(text);
  }

  override undo(): boolean {
    const able = this.canUndo();
    this.flow.undo();
    return able;
  }

  override redo(): boolean {
    const able = this.canRedo();
    this.flow.redo();
    return able;
  }

  override canUndo(): boolean {
    return this.flow.getSnapshot().canUndo;
  }

  override canRedo(): boolean {
    return this.flow.getSnapshot().canRedo;
  }

  override dispose(): void {
    if (this.isDisposed) return;
    this.flow.destroy();
    super.dispose();
  }
}
