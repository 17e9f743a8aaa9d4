/**
 * The editor's connection to `vgd serve`: handles login and live frames, loads, deploys, starts and
 * stops the flows, and offers to merge other users' deployments.
 */

import { Emitter } from '../../../../model/emitter.js';
import { AskError } from '../../../../canvas/requestClient.js';
import { afterForms, hasOpenForm } from '../../../../canvas/form/openForms.js';
import { throttledSchedule } from '../../../../canvas/throttle.js';
import { textOf, type Json, type JsonObject } from '../../../../model/entry.js';
import { parseFrame } from '../../../../model/frames.js';
import { Live } from '../../../../model/live.js';
import { parsePalette, type Palette } from '../../../../model/palette.js';
import { reasonOf } from '../../../../model/reason.js';
import { Draft, type Deployed } from '../../model/draft.js';
import { UNAUTHORIZED, type AdminClient } from './client.js';

const RECONNECT_MS = 2000;
const AWAY = 'Cannot reach the server. Your changes remain in this page. Reconnecting…';

export type DeployKind = 'full' | 'flows' | 'nodes';

/** The answer to `editor.session`. */
export interface About {
  readonly title: string;
  readonly user: string;
  readonly isAnonymous: boolean;
  readonly mayEdit: boolean;
  readonly mayInject: boolean;
  readonly readsFiles: boolean;
  readonly adminRoot: string;
  readonly nodeRoot: string;
}

export interface SessionState {
  /** Null until the flows are loaded. */
  readonly about: About | null;
  readonly palette: Palette;
  /** The login form, while it is shown. */
  readonly login: { readonly hasUsers: boolean; readonly reason: string } | null;
  readonly isDeploying: boolean;
  /** Why the flows cannot be loaded. */
  readonly failure: string;
}

export class EditorSession {
  readonly draft = new Draft();
  readonly live = new Live(throttledSchedule());
  state: SessionState = {
    about: null,
    palette: new Map(),
    login: null,
    isDeploying: false,
    failure: ''
  };
  private readonly emitter = new Emitter();
  private socket: WebSocket | null = null;
  private retry: ReturnType<typeof setTimeout> | undefined;
  /** The revision that the server reported last. */
  private reported = '';
  /** Serializes the operations that change the draft's base. */
  private turn = Promise.resolve();

  constructor(readonly client: AdminClient) {}

  readonly subscribe = this.emitter.subscribe;

  update(changes: Partial<SessionState> = {}): void {
    this.state = { ...this.state, ...changes };
    this.emitter.emit();
  }

  ask<Answer = Json>(question: string, args: JsonObject = {}): Promise<Answer> {
    return this.client.request(`ask/${question}`, args) as Promise<Answer>;
  }

  readonly report = (error: unknown): void => {
    this.live.say('error', reasonOf(error));
  };

  /** Connects, or shows the login form; tries again until the server answers. */
  readonly connect = (): void => {
    clearTimeout(this.retry);
    this.open()
      .catch((error: unknown) => {
        if (codeOf(error) === 'forbidden') return this.showLogin(reasonOf(error));
        if (codeOf(error) !== UNAUTHORIZED) throw error;
        const { about, login } = this.state;
        if (login) return this.showLogin('The token is not valid.');
        return this.showLogin(
          about ? 'Your session has expired. Your changes remain in this page.' : ''
        );
      })
      .catch((error: unknown) => {
        this.update({ failure: reasonOf(error) });
        this.retry = setTimeout(this.connect, RECONNECT_MS);
      });
  };

  async showLogin(reason = ''): Promise<void> {
    this.update({ login: { hasUsers: await this.client.hasUsers(), reason } });
    this.live.setBanner('');
  }

  async loadPalette(): Promise<void> {
    this.update({ palette: parsePalette(await this.ask('palette.get')) });
  }

  private async open(): Promise<void> {
    const about = await this.ask<About>('editor.session');
    if (about.isAnonymous && this.client.token) {
      this.client.setToken('');
      if (this.state.about) throw new AskError('', UNAUTHORIZED);
    }
    await this.loadPalette();
    if (!this.state.about) this.draft.reset(await this.ask('flows.get'));
    this.update({ about, login: null });
    this.socket?.close();
    const socket = (this.socket = this.client.openSocket());
    let waitMs = RECONNECT_MS;
    socket.addEventListener('message', ({ data }: MessageEvent<string>) => {
      waitMs = 0;
      this.live.setBanner('');
      this.take(JSON.parse(data));
    });
    socket.addEventListener('close', () => {
      if (socket !== this.socket) return;
      this.live.setBanner(AWAY);
      this.live.take({ ...this.live.state(), running: false, message: 'Disconnected' });
      this.retry = setTimeout(this.connect, waitMs);
    });
  }

  private take(data: unknown): void {
    const frame = parseFrame(data);
    if (frame) this.live.take(frame);
    const rev = frame?.kind === 'state' ? textOf(frame.raw?.['rev']) : this.reported;
    if (rev === this.reported) return;
    this.reported = rev;
    this.inTurn(() => this.follow(rev));
  }

  private inTurn(work: () => Promise<void>): void {
    this.turn = this.turn
      .then(work)
      .catch(this.report)
      .then(() => {
        this.update();
      });
  }

  /** Loads what someone else has deployed, or offers a merge if the user is editing. */
  private async follow(rev: string): Promise<void> {
    const { draft, live } = this;
    if (rev === draft.base.rev) return;
    const deployed = await this.ask<Deployed>('flows.get');
    if (deployed.rev === draft.base.rev) return;
    if (draft.isEdited || hasOpenForm(draft.doc)) {
      live.say('warn', 'The flows on the server have changed.', {
        label: 'Merge',
        run: this.merge
      });
    } else draft.merge(deployed);
    await this.loadPalette();
  }

  /** An open form is applied first, or Done would overwrite what was merged. */
  private readonly merge = (): void => {
    afterForms({ store: this.draft.doc, live: this.live }, () => {
      this.inTurn(async () => {
        this.draft.merge(await this.ask('flows.get'));
      });
    });
  };

  deploy(kind: DeployKind): void {
    const { draft, live } = this;
    if (draft.doc.getSnapshot().conflicts.length > 0) {
      live.say('warn', 'Not deployed: resolve the conflicts first.');
      return;
    }
    live.dismiss();
    this.update({ isDeploying: true });
    this.inTurn(async () => {
      try {
        const { warning } = await draft.deploy(args => this.ask('flows.deploy', { ...args, kind }));
        if (warning) live.say('warn', `Deployed. ${warning}`);
        else live.say('info', 'Deployed.');
      } catch (error) {
        await this.explain(error);
      } finally {
        this.update({ isDeploying: false });
      }
    });
  }

  private async explain(error: unknown): Promise<void> {
    const code = codeOf(error);
    if (code === 'version_mismatch') {
      this.draft.merge(await this.ask('flows.get'));
      this.live.say(
        'error',
        'Not deployed: the flows on the server had changed. Those changes are now merged with yours. Review them and deploy again.'
      );
    } else if (code === 'file_changed') {
      this.live.say('error', `Not deployed. ${reasonOf(error)}`, {
        label: 'Reload and merge',
        run: this.reload
      });
    } else this.live.say('error', `Could not deploy. ${reasonOf(error)}`);
  }

  /** Restarts the flows from their file. */
  readonly reload = (): void => {
    afterForms({ store: this.draft.doc, live: this.live }, () => {
      this.inTurn(async () => {
        await this.client.request('../flows', {}, { 'Node-RED-Deployment-Type': 'reload' });
        this.draft.merge(await this.ask('flows.get'));
        this.live.say('info', 'The flows were reloaded from their file.');
      });
    });
  };

  setRunning(isRunning: boolean): void {
    this.client
      .request('../flows/state', { state: isRunning ? 'start' : 'stop' })
      .catch(this.report);
  }

  readonly discard = (): void => {
    this.inTurn(async () => {
      this.draft.reset(await this.ask('flows.get'));
    });
  };

  readonly logOut = (): void => {
    this.client.logOut().then(() => {
      this.draft.reset(this.draft.base);
      location.reload();
    }, this.report);
  };
}

function codeOf(error: unknown): string {
  return error instanceof AskError ? error.reason : '';
}
