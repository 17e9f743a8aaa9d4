/** Links the nodes of watched pandas code to their text in a notebook's cells, in both directions. */

import type { CodeState } from '../../../../canvas/code/link.js';
import { CodeSpans, type Span } from '../../../../lab/cell/codeSpans.js';
import type { Cursor, NotebookCode } from '../../../../lab/cell/notebookCode.js';
import { Emitter } from '../../../../model/emitter.js';
import type { CellsRequest, WatchedCells } from '../../canvas/watching/cells.js';
import type { FileLine, ModuleFiles } from './ModuleFiles.js';

/** The answer to `watch.spans`. */
interface Spans {
  /** The text of each cell as it ran, by its ID. */
  readonly cells: Readonly<Record<string, string>>;
  /** By node ID. */
  readonly spans: Readonly<Record<string, Span>>;
  /** The nodes that are written in a file, by their ID. */
  readonly files: Readonly<Record<string, FileLine>>;
}

export class WatchedCode implements WatchedCells {
  readonly isActive = false;
  private readonly emitter = new Emitter();
  private known: Spans = { cells: {}, spans: {}, files: {} };
  private readonly spans = new CodeSpans(() => ({
    notebook: this.notebook,
    sources: new Map(Object.entries(this.known.cells)),
    spans: this.known.spans
  }));
  private current: CodeState = {
    isLinked: false,
    bindings: {},
    calls: {},
    choice: null,
    atCursor: [],
    isPending: false,
    isAutomatic: true,
    direction: 'right'
  };

  constructor(
    private readonly notebook: NotebookCode,
    private readonly request: CellsRequest,
    private readonly modules: ModuleFiles
  ) {
    // a cell's steps arrive as many changes, and one request serves them all
    let timer: ReturnType<typeof setTimeout> | undefined;
    const unsubscribe = request.store.subscribe(() => {
      clearTimeout(timer);
      timer = setTimeout(() => void this.loadSpans());
    });
    notebook.cursorMoved.connect(this.onCursor, this);
    request.signal.addEventListener('abort', () => {
      clearTimeout(timer);
      unsubscribe();
      notebook.cursorMoved.disconnect(this.onCursor, this);
      this.spans.clear();
    });
    void this.loadSpans();
  }

  state(): CodeState {
    return this.current;
  }

  subscribe(listener: () => void): () => void {
    return this.emitter.subscribe(listener);
  }

  runAll(): void {
    void this.notebook.run(this.notebook.sources().map(([id]) => id));
  }

  highlight(nodes: ReadonlySet<string>): void {
    this.spans.highlight(nodes);
  }

  reveal(node: string): void {
    const file = this.known.files[node];
    if (file) void this.modules.show(file);
    else this.spans.reveal(node);
  }

  // The canvas writes nothing into a notebook that it watches.
  readonly pending = (): null => null;
  readonly moveChanges = (): Promise<boolean> => Promise.resolve(false);
  readonly keepPositions = (): void => undefined;
  readonly viewport = (): undefined => undefined;
  readonly storeViewport = (): void => undefined;

  private async loadSpans(): Promise<void> {
    // without its kernel, the canvas says so itself
    const answer = await this.request.ask('watch.spans').catch(() => null);
    if (!answer) return;
    this.known = answer as unknown as Spans;
    const { cells, spans, files } = this.known;
    const textOf = ({ cell, start, end }: Span): string => cells[cell]?.slice(start, end) ?? '';
    const calls = Object.entries(spans).map(([id, span]) => [id, textOf(span)] as const);
    const inFiles = Object.entries(files).map(([id, { code }]) => [id, code] as const);
    this.set({ calls: Object.fromEntries([...inFiles, ...calls]) });
    this.spans.highlight();
  }

  private onCursor(_: unknown, cursor: Cursor | null): void {
    const atCursor = this.spans.nodesAt(cursor).slice(0, 1);
    if (atCursor[0] !== this.current.atCursor[0]) this.set({ atCursor });
  }

  private set(change: Partial<CodeState>): void {
    this.current = { ...this.current, ...change };
    this.emitter.emit();
  }
}
