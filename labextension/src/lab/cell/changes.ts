/**
 * Stores the canvas changes of a notebook in its metadata, and sends them along when a cell runs.
 *
 * So the kernel never has to guess which file it belongs to, and clearing the outputs loses nothing.
 * The kernel's side is `vgd_kernel/notebook/drawn`: `notebook.py` and `store.py`.
 */

import type { ISharedNotebook } from '@jupyter/ydoc';
import { PageConfig } from '@jupyterlab/coreutils';
import type { DocumentRegistry } from '@jupyterlab/docregistry';
import type { Kernel, KernelMessage } from '@jupyterlab/services';
import type { JSONObject, JSONValue } from '@lumino/coreutils';
import { isObject, newId, textOf } from '../../model/entry.js';
import { FLOW_MIME, WIDGET_MIME } from '../output/savedFlow.js';
import { SaveQueue } from '../output/saveQueue.js';
import { isPython, usesPackage } from './flowUse.js';
import { objectOf, PAGE } from './messages.js';

const COMM_ID = 'vgd.changes';
const METADATA = 'vgd';
const UNSAVED = 'vgd.unsaved-canvases ';

type Data = Record<string, unknown>;

const attached = new WeakSet<DocumentRegistry.Context>();

/** Tracks a notebook until it is closed. Further views of the same notebook are ignored. */
export function storeChanges(context: DocumentRegistry.Context): void {
  if (attached.has(context)) return;
  attached.add(context);
  new NotebookChanges(context).connect();
}

class NotebookChanges {
  private readonly page = newId();
  /** The latest revision that came from the kernel, by the key of its record. */
  private readonly received: Record<string, number> = {};
  /** Outputs without a record, by cell: running a cell clears them before the kernel can look. */
  private readonly olderOutputs = new Map<string, Data[]>();
  /** The records from the kernel, which the file may not have yet. */
  private unsaved: Data[] = [];
  private unsavedKey = '';
  /** The notebook was empty when opened, so it cannot own an old `*.canvas.json`. */
  private isNew = false;
  private language: unknown = null;

  constructor(private readonly context: DocumentRegistry.Context) {}

  connect(): void {
    const { context } = this;
    const { sessionContext } = context;
    this.extend(sessionContext.session?.kernel);
    sessionContext.kernelChanged.connect((_, { newValue }) => {
      this.extend(newValue);
    });
    sessionContext.iopubMessage.connect((_, message) => {
      this.receive(message);
    });
    void context.ready.then(() => {
      this.isNew = this.notebook.cells.every(cell => cell.source === '');
      this.language = this.notebook.getMetadata('language_info');
      this.rememberOutputs();
      this.adoptRecords();
      context.fileChanged.connect(() => {
        this.rememberOutputs();
        this.backUp();
      });
      context.pathChanged.connect(() => {
        this.backUp();
      });
    });
  }

  private get notebook(): ISharedNotebook {
    return this.context.model.sharedModel as ISharedNotebook;
  }

  private get canvases(): Data {
    return objectOf(objectOf(this.notebook.getMetadata(METADATA))['canvases']);
  }

  /** JupyterLab has no hook for the metadata of a request; each notebook has its own connection. */
  private extend(kernel: Kernel.IKernelConnection | null | undefined): void {
    if (!kernel) return;
    const execute = kernel.requestExecute.bind(kernel);
    kernel.requestExecute = (content, disposeOnDone, metadata) => {
      const extended = isPython(this.notebook) ? { ...metadata, vgd: this.origin() } : metadata;
      return execute(content, disposeOnDone, extended);
    };
  }

  private origin(): JSONObject {
    this.rememberOutputs();
    const { canvases, context, page } = this;
    const cells = this.notebook.cells
      .filter(cell => cell.cell_type === 'code')
      .map(({ id, source }) => ({ id, source, outputs: this.olderOutputs.get(id) ?? [] }));
    const hasFlows = Object.keys(canvases).length > 0 || this.olderOutputs.size > 0;
    const mayHaveFlows = hasFlows || cells.some(({ source }) => usesPackage(source));
    const metadata = { [METADATA]: { canvases }, language_info: this.language };
    return {
      notebook: {
        metadata,
        cells: hasFlows ? cells : [],
        isNew: this.isNew
      } as unknown as JSONValue,
      root: PageConfig.getOption('serverRoot'),
      path: context.localPath,
      session: context.sessionContext.session?.id ?? '',
      page,
      received: { ...this.received },
      writesCells: {
        page: PAGE,
        sources: mayHaveFlows ? cells.map(({ id, source }) => [id, source]) : [],
        layouts: objectOf(objectOf(this.notebook.getMetadata(METADATA))['layouts']) as JSONObject
      }
    };
  }

  private receive({ header, content }: KernelMessage.IMessage): void {
    const { comm_id: id, data } = content as Data;
    if (header.msg_type !== 'comm_msg' || id !== COMM_ID) return;
    const { session, record, save } = objectOf(data);
    const { context } = this;
    if (session !== context.sessionContext.session?.id || !isObject(record)) return;
    this.received[textOf(record['key'])] = revisionOf(record);
    this.store(record);
    if (context.model.collaborative) return; // its server has the record now, and saves it
    this.unsaved = [...this.unsaved.filter(each => each['key'] !== record['key']), record];
    this.backUp();
    if (save === true) SaveQueue.of(context).again();
  }

  private store(record: Data): void {
    const key = textOf(record['key']);
    if (key in this.canvases && revisionOf(this.canvases[key]) >= revisionOf(record)) return;
    const canvases = { ...this.canvases, [key]: record };
    const metadata = { ...objectOf(this.notebook.getMetadata(METADATA)), canvases };
    this.notebook.setMetadata(METADATA, metadata as JSONValue);
    if (!this.context.model.collaborative) this.context.model.dirty = true;
  }

  /** Takes the records that only outputs have, and those that were lost by reloading the page. */
  private adoptRecords(): void {
    for (const [, outputs] of this.flowOutputs()) {
      for (const { changes } of outputs.map(data => objectOf(data[FLOW_MIME]))) {
        if (isObject(changes) && revisionOf(changes) > 0) this.store(changes);
      }
    }
    this.unsavedKey = UNSAVED + PageConfig.getBaseUrl() + this.context.path;
    try {
      const { modified, records } = objectOf(
        JSON.parse(localStorage.getItem(this.unsavedKey) ?? '{}')
      );
      if (modified === this.context.contentsModel?.last_modified && Array.isArray(records))
        this.unsaved = (records as unknown[]).filter(isObject);
    } catch {
      // no storage: the kernel has a draft, too
    }
    for (const record of this.unsaved) this.store(record);
    this.backUp();
  }

  /** Copies unsaved records to local storage. They are valid only for this version of the file. */
  private backUp(): void {
    const { context, canvases } = this;
    const isCurrent = (record: Data): boolean =>
      revisionOf(canvases[textOf(record['key'])]) === revisionOf(record);
    const modified = context.contentsModel?.last_modified;
    this.unsaved = this.unsaved.filter(isCurrent); // not after "Reload from Disk"
    try {
      localStorage.removeItem(this.unsavedKey);
      this.unsavedKey = UNSAVED + PageConfig.getBaseUrl() + context.path;
      if (this.unsaved.length > 0)
        localStorage.setItem(this.unsavedKey, JSON.stringify({ modified, records: this.unsaved }));
    } catch {
      // likewise
    }
  }

  private rememberOutputs(): void {
    for (const [id, outputs] of this.flowOutputs()) {
      const older = outputs.flatMap(data => {
        const { entries, ...flow } = objectOf(data[FLOW_MIME]);
        if (revisionOf(flow['changes']) > 0) return [];
        const needed = 'kept' in flow ? { ...flow, entries } : flow;
        return [{ data: { [FLOW_MIME]: needed, [WIDGET_MIME]: data[WIDGET_MIME] } }];
      });
      this.olderOutputs.set(id, older);
    }
  }

  /** The MIME bundles of the flows that each cell shows, for the cells that show any. */
  private flowOutputs(): [string, Data[]][] {
    return this.notebook.cells.flatMap(cell => {
      const outputs = 'getOutputs' in cell ? cell.getOutputs() : [];
      const flows = outputs.map(each => objectOf(each['data'])).filter(data => FLOW_MIME in data);
      return flows.length > 0 ? [[cell.id, flows] as [string, Data[]]] : [];
    });
  }
}

function revisionOf(record: unknown): number {
  return Number(objectOf(record)['revision'] ?? 0);
}
