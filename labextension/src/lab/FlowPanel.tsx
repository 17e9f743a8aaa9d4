/**
 * The content widget of a flow document. It sets up the host, revisions, presence and file watch,
 * loads the palette, and renders the canvas once the file is loaded.
 */

import { ReactWidget, type IThemeManager } from '@jupyterlab/apputils';
import { PathExt } from '@jupyterlab/coreutils';
import type { DocumentRegistry } from '@jupyterlab/docregistry';
import type { Contents, Session } from '@jupyterlab/services';
import type { JSX } from 'react';
import { PALETTE_CHANGED } from '../canvas/host.js';
import { throttledSchedule } from '../canvas/throttle.js';
import type { CommandRunner } from '../canvas/FlowEditor.js';
import { parseEntries } from '../model/parse.js';
import { Live } from '../model/live.js';
import { SharedPresence } from '../model/presence.js';
import type { Palette } from '../model/palette.js';
import type { Api } from './api.js';
import type { RunInConsole } from './console.js';
import { LabEditor } from './dock/tableSources.js';
import { DocumentHost } from './documentHost.js';
import { EditWatch } from './editWatch.js';
import { FileWatch } from './fileWatch.js';
import type { FlowModel } from './flowModel.js';
import { ServerHistory } from './history.js';
import { Gallery, type GalleryProps } from './starters/Gallery.js';
import { listStarters, unpack } from './starters/starters.js';
import type { SaveFilesOf } from './saving.js';
import { differences } from '../model/revisions/difference.js';
import { migrated } from '../model/version.js';
import { reasonOf } from '../model/reason.js';

export interface PanelSettings {
  readonly minimap: boolean;
  readonly paletteOpen: boolean;
}

export interface PanelOptions {
  readonly context: DocumentRegistry.IContext<FlowModel>;
  readonly api: Api;
  readonly contents: Contents.IManager;
  readonly sessions: Session.IManager;
  readonly themes: IThemeManager | null;
  readonly settings: PanelSettings;
  palette(): Promise<Palette>;
  openAsText(): void;
  readonly runInConsole: RunInConsole;
  readonly saveFilesOf: SaveFilesOf;
  /** Opens the form of a job for a file. */
  schedule(path: string): void;
}

/** Throttles cursor updates to collaborators to 20 per second. */
const PRESENCE_MS = 50;

const EMPTY: Palette = new Map();

export class FlowPanel extends ReactWidget {
  readonly host: DocumentHost;
  private readonly history: ServerHistory;
  private readonly presence: SharedPresence;
  private path: string;
  private readonly live = new Live(throttledSchedule());
  /** The editor's commands, while it is mounted. */
  commands: CommandRunner | null = null;
  /** The name of the starter that is to fill this empty document. */
  starter = '';
  private palette: Palette = EMPTY;
  private ready = false;
  private watch: FileWatch | null = null;

  constructor(private readonly options: PanelOptions) {
    super();
    this.addClass('vgd-doc');
    const { context } = options;
    this.presence = new SharedPresence(context.model.sharedModel.awareness, callback => {
      setTimeout(callback, PRESENCE_MS);
    });
    this.history = new ServerHistory(
      options.api,
      () => context.path,
      () => this.host.deployment.name
    );
    this.path = context.path;
    this.host = new DocumentHost({
      edits: new EditWatch(context.model.sharedModel.flow, this.live),
      sessions: options.sessions,
      path: () => context.localPath,
      api: options.api,
      live: this.live,
      get title() {
        return PathExt.basename(context.path);
      },
      flow: () => parseEntries(context.model.toString()),
      openAsText: () => {
        options.openAsText();
      },
      schedule: path => {
        options.schedule(path);
      },
      runInConsole: options.runInConsole,
      saveFilesOf: options.saveFilesOf,
      history: this.history,
      presence: this.presence,
      onChange: () => {
        this.update();
      }
    });
    options.themes?.themeChanged.connect(this.update, this);
    context.pathChanged.connect(this.onRenamed, this);
    window.addEventListener(PALETTE_CHANGED, this.reloadPalette);
    void context.ready.then(() => {
      this.ready = true;
      this.watch = new FileWatch(context, options.contents, this.live);
      this.update();
      return this.connect();
    });
  }

  override dispose(): void {
    if (this.isDisposed) return;
    this.options.themes?.themeChanged.disconnect(this.update, this);
    this.options.context.pathChanged.disconnect(this.onRenamed, this);
    window.removeEventListener(PALETTE_CHANGED, this.reloadPalette);
    this.host.disconnect();
    this.watch?.end();
    this.presence.end();
    super.dispose();
  }

  protected override onActivateRequest(): void {
    const editor = this.node.querySelector<HTMLElement>('.vgd-editor');
    // a palette command may have opened something that has the focus
    if (!editor?.contains(document.activeElement)) editor?.focus({ preventScroll: true });
  }

  protected override render(): JSX.Element {
    if (!this.ready) return <p className="vgd-loading">Loading flow…</p>;
    const { themes, settings, context } = this.options;
    const dark = themes?.theme ? !themes.isLight(themes.theme) : false;
    return (
      <LabEditor
        widget={this}
        store={context.model.sharedModel.flow}
        live={this.live}
        palette={this.palette}
        host={this.host}
        dark={dark}
        initial={settings}
        starters={<Gallery {...this.gallery} />}
        onCommands={this.onCommands}
      />
    );
  }

  private async connect(): Promise<void> {
    try {
      this.palette = await this.options.palette();
    } catch (error) {
      const reason = reasonOf(error);
      this.live.setBanner(
        `The VisualGridDev server extension is not responding: ${reason} You can edit and save, but ` +
          'node types and deployments require it. Enable it with ' +
          '`jupyter server extension enable vgd_server`, restart the server and reload this page. ' +
          'If it is enabled, `vgd doctor` shows why it failed to load.'
      );
      return;
    }
    if (this.isDisposed) return;
    this.update();
    await Promise.all([this.migrate(), this.host.connect()]);
  }

  /** Without collaboration, this page has read the file itself. The file stays as it is. */
  private async migrate(): Promise<void> {
    const { model } = this.options.context;
    if (model.collaborative) return;
    const { flow } = model.sharedModel;
    const stored = flow.getSnapshot().entries;
    const current = await migrated(stored, this.palette, this.host);
    if (this.isDisposed || differences(stored, current).length === 0) return;
    const { dirty } = model;
    const { entries } = flow.getSnapshot();
    if (entries === stored) flow.load(JSON.stringify(current));
    else flow.merge(stored, entries, current);
    model.dirty = dirty;
  }

  private readonly gallery: GalleryProps = {
    list: () => listStarters(this.options.api),
    unpack: name => {
      const { api, contents, context } = this.options;
      return unpack(api, contents, name, PathExt.dirname(context.localPath));
    },
    takeChosen: () => {
      const name = this.starter;
      this.starter = '';
      return name;
    }
  };

  private readonly reloadPalette = (): void => {
    this.options.palette().then(
      palette => {
        this.palette = palette;
        this.update();
      },
      (error: unknown) => {
        this.live.say('error', `Could not reload the node types: ${reasonOf(error)}`);
      }
    );
  };

  private readonly onCommands = (commands: CommandRunner | null): void => {
    this.commands = commands;
    // it was activated before there was an editor
    if (document.activeElement === this.node) this.onActivateRequest();
  };

  private onRenamed(): void {
    const { live, options, history } = this;
    history.moved(this.path).catch((error: unknown) => {
      live.say('error', reasonOf(error));
    });
    this.path = options.context.path;
    this.host.renamed();
  }
}
