/**
 * The MIME renderer for a flow in a cell output. It also stores edits back in that output.
 *
 * The output contains the flow's data and its widget id. The data is rendered read-only right away,
 * and the canvas switches to the live flow if the notebook's kernel has the widget.
 */

import type { JupyterFrontEnd } from '@jupyterlab/application';
import type { IThemeManager } from '@jupyterlab/apputils';
import type { IRenderMime } from '@jupyterlab/rendermime-interfaces';
import { Widget } from '@lumino/widgets';
import { createElement } from 'react';
import { createRoot } from 'react-dom/client';
import type { Docking } from '../../canvas/host.js';
import type { Entry } from '../../model/entry.js';
import type { Override } from '../../model/frames.js';
import type { Palette } from '../../model/palette.js';
import { reasonOf } from '../../model/reason.js';
import { DOCK_CANVAS, dockOf, docksChanged, type Dock } from '../dock/docks.js';
import { leaveConflictsToServer } from '../saving.js';
import { Connection } from './connection.js';
import {
  cellsOf,
  cellsWithSelection,
  isFresh,
  isNotebook,
  placeOf,
  markChanged,
  runCellsTo,
  storeOutput,
  outputHostOf,
  type OutputHost,
  type OutputPlace
} from './notebook.js';
import { DockedBar, OutputView } from './OutputView.js';
import { showRowCounts } from './rowCounts.js';
import { readSaved, type SavedFlow } from './savedFlow.js';
import { SaveQueue } from './saveQueue.js';
import { ReadOnlyFlow } from '../../canvas/readOnlyFlow.js';

export interface Services {
  readonly app: JupyterFrontEnd;
  readonly themes: IThemeManager | null;
  palette(): Promise<Palette>;
  /** Whether the application shows tabs side by side. */
  canDock(): boolean;
}

/**
 * The kernel usually answers quickly, so the saved view is delayed to avoid a flash. The delay is
 * longer for a kernel that has just created the flow and certainly has it.
 */
const QUIET_MS = 1500;
const FRESH_QUIET_MS = 15_000;

/** Collaborators store the output later, and only if the editing page has not. */
const OTHERS_MS = 3000;

export class FlowOutput extends Widget implements IRenderMime.IRenderer {
  private readonly root = createRoot(this.node);
  private saved: SavedFlow | null = null;
  private still: ReadOnlyFlow | null = null;
  private palette: Palette = new Map();
  private surroundings: OutputHost | null = null;
  private connection: Connection | null = null;
  private isQuiet = true;
  private isRunning = false;
  private error = '';
  private editedAt = 0;

  /** @param dock The tab that shows this output in place of its cell. */
  constructor(
    private readonly services: Services,
    private readonly dock: Dock | null = null
  ) {
    super();
    docksChanged.subscribe(this.draw);
    this.addClass('vgd-output');
    services.themes?.themeChanged.connect(this.draw, this);
  }

  renderModel(model: IRenderMime.IMimeModel): Promise<void> {
    this.showFlow(readSaved(model.data));
    return Promise.resolve();
  }

  showFlow(saved: SavedFlow): void {
    this.saved = saved;
    const { entries, overrides, widget } = saved;
    this.still = entries && savedView(saved, entries, overrides);
    if (this.still) showRowCounts(this.still.live, saved.rows);
    this.connection?.look(widget);
    this.draw();
  }

  override dispose(): void {
    if (this.isDisposed) return;
    this.services.themes?.themeChanged.disconnect(this.draw, this);
    docksChanged.unsubscribe(this.draw);
    this.connection?.end();
    super.dispose();
    // React may be rendering: rerunning a cell removes its output from the page
    setTimeout(() => {
      this.root.unmount();
    });
  }

  protected override onAfterAttach(): void {
    if (this.connection) return;
    this.surroundings = this.dock?.notebook ?? outputHostOf(this.services.app.shell, this.node);
    if (!this.surroundings) return;
    const { context } = this.surroundings;
    if (context) leaveConflictsToServer(context, this.services.app.serviceManager.contents);
    const saves = context && SaveQueue.of(context);
    this.connection = new Connection(this.surroundings.sessionContext, {
      onState: () => {
        const lost = this.connection?.lost;
        if (lost) {
          const { entries } = lost.session.doc.getSnapshot();
          const overrides = lost.session.live.kept()?.overrides ?? [];
          this.still = savedView(this.saved, entries, overrides);
        }
        this.draw();
      },
      onEdit: () => {
        this.editedAt = Date.now();
        if (this.surroundings) markChanged(this.surroundings);
      },
      onRowCounts: data => {
        if (this.surroundings) storeOutput(this.surroundings, this.place(), data);
      },
      onOutput: (data, own) => {
        const store = (): void => {
          if (!this.surroundings || this.isDisposed) return;
          storeOutput(this.surroundings, this.place(), data);
          // the kernel debounces edits, so a save right after an edit must include this output
          const isShared = this.surroundings.context?.model.collaborative; // its server saves
          if (own && !isShared && saves && saves.beganAt >= this.editedAt) saves.again();
        };
        if (own) store();
        else setTimeout(store, OTHERS_MS);
      }
    });
    const quiet = isFresh(this.surroundings, this.place()) ? FRESH_QUIET_MS : QUIET_MS;
    setTimeout(() => {
      this.isQuiet = false;
      this.draw();
    }, quiet);
    this.connection.look(this.saved?.widget ?? '');
    this.draw();
  }

  private place(): OutputPlace | null {
    if (this.dock) return this.dock.place();
    return this.surroundings && placeOf(this.surroundings, this.node);
  }

  /** The tab that shows this cell's flow in its place. */
  private dockedElsewhere(): Dock | undefined {
    const cell = this.place()?.cell.model.id;
    if (this.dock || !isNotebook(this.surroundings) || !cell || !this.saved) return undefined;
    return dockOf(this.surroundings, { cell, title: this.saved.title }, this.saved.widget);
  }

  private readonly docking: Docking = {
    isDocked: false,
    toggle: () => {
      const { app } = this.services;
      const path = this.surroundings?.context?.path ?? '';
      const cell = this.place()?.cell.model.id ?? '';
      const title = this.saved?.title ?? '';
      void app.commands.execute(DOCK_CANVAS, { path, cell, title }).then((dock: Dock | null) => {
        if (!dock) return;
        app.shell.activateById(dock.id);
        // the notebook was scrolled to the canvas, which has left it
        const shown = dock.place()?.cell;
        if (shown) void dock.notebook.content.scrollToCell(shown, 'start');
      });
    }
  };

  private readonly undocking: Docking = {
    isDocked: true,
    toggle: () => {
      this.dock?.close();
    }
  };

  private offeredDocking(): Docking | null {
    if (this.dock) return this.undocking;
    return this.services.canDock() && this.place() ? this.docking : null;
  }

  private hasCell(): boolean {
    return (
      Boolean(this.surroundings && cellsOf(this.surroundings)) && this.dock?.address.cell !== ''
    );
  }

  /** Runs the cells up to this output's. */
  readonly run = (): void => {
    const { app } = this.services;
    if (!this.surroundings || this.isRunning) return;
    this.isRunning = true;
    this.error = '';
    this.draw();
    void runCellsTo(app, this.surroundings, this.place()?.cell)
      .catch(reasonOf)
      .then(error => {
        this.isRunning = false;
        this.error = error;
        this.draw();
      });
  };

  private readonly draw = (): void => {
    if (this.isDisposed || !this.saved) return;
    const { app, themes } = this.services;
    const dock = this.dockedElsewhere();
    if (dock) {
      const onShow = (): void => {
        app.shell.activateById(dock.id);
      };
      const onUndock = (): void => {
        dock.close();
      };
      this.root.render(createElement(DockedBar, { onShow, onUndock }));
      return;
    }
    const flow = this.connection?.flow ?? null;
    if (!flow && this.palette.size === 0) this.loadPalette();
    this.root.render(
      createElement(OutputView, {
        widget: this,
        saved: this.saved,
        path: this.surroundings?.context?.path ?? '',
        still: this.still,
        flow,
        palette: this.palette,
        dark: themes?.theme ? !themes.isLight(themes.theme) : false,
        isWaiting: this.connection?.isWaiting ?? false,
        isQuiet: this.isQuiet,
        isRunning: this.isRunning,
        error: this.error,
        docking: this.offeredDocking(),
        selectsLast:
          this.dock?.selectsLast ?? cellsWithSelection.has(this.place()?.cell.model.id ?? ''),
        run: this.hasCell() ? this.run : null
      })
    );
  };

  private loadPalette(): void {
    this.services.palette().then(
      palette => {
        if (palette.size === 0 || this.palette === palette) return;
        this.palette = palette;
        this.draw();
      },
      () => undefined // without the server extension, nodes are drawn from their type names only
    );
  }
}

function savedView(
  saved: SavedFlow | null,
  entries: readonly Entry[],
  overrides: readonly Override[]
): ReadOnlyFlow {
  const flow = new ReadOnlyFlow(saved?.title ?? '', entries, undefined, saved?.layout);
  const noActions = { edits: 0, key: '', missing: '', choices: null, needsRun: false };
  flow.live.take({ kind: 'kept', ...noActions, overrides });
  return flow;
}
