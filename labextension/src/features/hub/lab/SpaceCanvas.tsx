/** A tab with a live canvas for a flow or deployment of another space, editable with permission. */

import { ReactWidget, type IThemeManager } from '@jupyterlab/apputils';
import type { JSX } from 'react';
import { FlowEditor } from '../../../canvas/FlowEditor.js';
import { throttledSchedule } from '../../../canvas/throttle.js';
import { isObject } from '../../../model/entry.js';
import { FlowDoc, type FlowStore } from '../../../model/flow.js';
import { Live } from '../../../model/live.js';
import { parsePalette, type Palette } from '../../../model/palette.js';
import { checkEntries } from '../../../model/parse.js';
import { reasonOf } from '../../../model/reason.js';
import type { Api } from '../../../lab/api.js';
import { DeploymentHost, deploymentName } from '../../deployments/lab/api.js';
import { flowIcon } from '../../../lab/icon.js';
import { ReadOnlyFlow } from '../../../canvas/readOnlyFlow.js';
import type { SpaceItem } from '../../../lab/spaces.js';
import { SharedFile } from './sharedFile.js';

const REFRESH_MS = 3000;

export class SpaceCanvas extends ReactWidget {
  private readonly live = new Live(throttledSchedule());
  private readonly api: Api;
  private readonly host: DeploymentHost;
  private readonly mayEdit: boolean;
  private store: FlowStore | null = null;
  private file: SharedFile | null = null;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private palette: Palette = new Map();
  /** The revision of the file or the deployment when it was loaded. */
  private revision = '';
  private isEdited = false;
  private failure = '';

  /** @param mayDiscard Asks for confirmation before closing with unsaved changes. */
  constructor(
    home: Api,
    readonly shown: SpaceItem,
    private readonly themes: IThemeManager | null,
    private readonly mayDiscard: () => Promise<boolean>
  ) {
    super();
    const { space, kind, name, deployment = '', permissions } = shown;
    this.api = home.inSpace(space);
    this.mayEdit = permissions.has(kind === 'flow' ? 'flows:change' : 'deployments:change');
    this.addClass('vgd-space-canvas');
    this.node.tabIndex = -1;
    this.title.label = `${name.split('/').at(-1)} (${space})`;
    this.title.icon = flowIcon;
    this.title.closable = true;
    this.host = new DeploymentHost({
      api: home,
      visit: { space, permissions },
      live: this.live,
      title: name,
      name: () => (kind === 'flow' ? deployment || deploymentName(name) : name),
      ...(kind === 'flow' ? { source: () => name } : {}),
      flow: () => this.store?.getSnapshot().entries ?? [],
      isHidden: () => false,
      isEdited: () => this.isEdited,
      onChange: () => {
        this.update();
      },
      onRevision: (number, isOwn) => {
        if (kind === 'deployment') this.onRevision(String(number), isOwn);
      },
      ...(this.mayEdit ? {} : { readOnly: `You do not have permission to edit this in ${space}.` })
    });
    themes?.themeChanged.connect(this.update, this);
    void this.load().then(() => (this.isDisposed ? undefined : this.host.connect()));
  }

  override dispose(): void {
    if (this.isDisposed) return;
    this.themes?.themeChanged.disconnect(this.update, this);
    clearTimeout(this.timer);
    this.host.disconnect();
    if (this.store instanceof FlowDoc) this.store.destroy();
    super.dispose();
  }

  /** Takes the focus, so that shortcuts work as soon as the tab is selected. */
  protected override onActivateRequest(): void {
    if (!this.node.contains(document.activeElement)) this.node.focus();
  }

  protected override onCloseRequest(): void {
    void (this.isEdited ? this.mayDiscard() : Promise.resolve(true)).then(may => {
      if (may) this.dispose();
    });
  }

  protected override render(): JSX.Element {
    const { themes, store, failure, shown } = this;
    if (!store) return <p className="vgd-loading">{failure || 'Loading flow…'}</p>;
    return (
      <>
        <header data-testid="space-canvas-bar">
          <span>
            The {shown.kind} <b>{shown.name}</b> in {shown.space} · {this.rights()}
          </span>
          {this.mayEdit && shown.kind === 'flow' ? (
            <button
              type="button"
              disabled={!this.isEdited}
              data-testid="space-save"
              onClick={() => void this.save()}
            >
              {this.isEdited ? 'Save' : 'Saved'}
            </button>
          ) : null}
        </header>
        <div className="vgd-doc">
          <FlowEditor
            store={store}
            live={this.live}
            palette={this.palette}
            host={this.host}
            dark={themes?.theme ? !themes.isLight(themes.theme) : false}
            initial={{ paletteOpen: this.mayEdit }}
          />
        </div>
      </>
    );
  }

  private rights(): string {
    if (this.mayEdit) return 'you can edit';
    return this.shown.permissions.has('deployments:run') ? 'you can run' : 'view only';
  }

  private async load(): Promise<void> {
    try {
      const [palette, answer] = await Promise.all([
        this.api.request('GET', ['palette']),
        this.read()
      ]);
      if (this.isDisposed) return;
      this.palette = parsePalette(isObject(palette) ? palette['types'] : null);
      this.draw(isObject(answer) ? answer['flow'] : null);
    } catch (error) {
      this.failure = reasonOf(error);
      this.live.say('error', this.failure);
    }
    this.update();
  }

  private async read(): Promise<unknown> {
    const { kind, name } = this.shown;
    const path = kind === 'flow' ? ['flows', ...name.split('/')] : ['deployments', name];
    const answer = await this.api.request('GET', path);
    this.revision = isObject(answer) ? String(answer['revision']) : '';
    if (kind === 'flow') return answer;
    return this.api.request('GET', [...path, 'revisions', this.revision]);
  }

  private draw(flow: unknown): void {
    const { readOnly } = this.host;
    if (readOnly !== undefined) {
      this.store = new ReadOnlyFlow(this.shown.name, checkEntries(flow), readOnly);
      return;
    }
    const doc = this.store instanceof FlowDoc ? this.store : new FlowDoc();
    doc.load(JSON.stringify(flow));
    if (this.shown.kind === 'flow') {
      const path = ['flows', ...this.shown.name.split('/')];
      this.file = new SharedFile(this.api, path, doc, this.revision, this.setEdited.bind(this));
      void this.follow();
    } else if (doc !== this.store) {
      doc.onEdit(own => {
        if (own) this.setEdited(true);
      });
    }
    this.store = doc;
    this.setEdited(false);
  }

  /** Loads a newly deployed revision, unless that would lose edits. */
  private onRevision(revision: string, isOwn: boolean): void {
    if (revision === this.revision && !isOwn) return;
    this.revision = revision;
    if (isOwn) this.setEdited(false);
    else if (!this.isEdited) void this.load();
    else
      this.live.say(
        'warn',
        `Someone else has deployed revision ${revision}. Your revision would replace it.`
      );
  }

  /** Merges the saves of others while the tab is shown. */
  private async follow(): Promise<void> {
    if (this.isVisible && !document.hidden) {
      await this.file?.refresh().catch(() => undefined); // a save reports server errors
    }
    if (!this.isDisposed) this.timer = setTimeout(() => void this.follow(), REFRESH_MS);
  }

  async save(): Promise<void> {
    try {
      if (this.isEdited) await this.file?.save();
    } catch (error) {
      this.live.say('error', reasonOf(error));
    }
  }

  private setEdited(isEdited: boolean): void {
    if (isEdited === this.isEdited) return;
    this.isEdited = isEdited;
    this.title.className = isEdited ? 'jp-mod-dirty' : '';
    this.update();
  }
}
