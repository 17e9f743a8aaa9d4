/**
 * A widget's session with a flow in a kernel: holds the document, palette, live state and presence,
 * dispatches comm messages, and reports a lost kernel.
 */

import { Emitter } from '../model/emitter.js';
import { AskError, RequestClient } from '../canvas/requestClient.js';
import type { CodeLink } from '../canvas/code/link.js';
import { PALETTE_CHANGED, type Host } from '../canvas/host.js';
import { throttledSchedule } from '../canvas/throttle.js';
import { isObject, type JsonObject } from '../model/entry.js';
import { FlowDoc } from '../model/flow.js';
import { parseFrame } from '../model/frames.js';
import { Live } from '../model/live.js';
import { parsePalette, type Palette } from '../model/palette.js';
import { SharedPresence } from '../model/presence.js';
import { hostOf } from './host.js';
import { watchKernel } from './kernel.js';
import { listen, type WidgetModel } from './model.js';
import { KernelAwareness } from './presence.js';
import { syncFlow } from './sync.js';

/** Throttles cursor updates to collaborators. */
const PRESENCE_MS = 50;

const GONE =
  'The kernel is no longer running. Your changes remain in this page. Run the cell again to continue, or copy ' +
  'the nodes (Ctrl+A, Ctrl+C) to keep your work.';

const AWAY =
  'Cannot reach the kernel. Your changes remain in this page and will be applied when the ' +
  'connection is restored.';

/** `waiting`: the flow has not arrived yet. `lost`: the kernel and its flow are gone. */
export type Phase = 'waiting' | 'live' | 'lost';

/** Writes edits into the notebook's cells. Only JupyterLab's extension has one. */
export interface CodeWriter extends CodeLink {
  /** Whether the flow's edits go into its cells. */
  readonly isActive: boolean;
  /** Handles a frame, and returns whether it is about the code. */
  take(frame: unknown): boolean;
  write(update: Uint8Array): void;
  /** Reverts the edits in progress, because the kernel is gone. */
  lose(): void;
}

/**
 * A document event that asks the extension for a `CodeWriter`. It also reaches the extension from
 * the bundle of the anywidget, as when a canvas is part of an ipywidgets layout.
 */
export const WRITER_REQUEST = 'vgd-writer-request';

export interface WriterRequest extends Pick<Host, 'ask'> {
  readonly doc: FlowDoc;
  readonly live: Live;
  readonly signal: AbortSignal;
  /** Set by the listener. */
  writer?: CodeWriter;
}

export class FlowSession {
  readonly doc = new FlowDoc();
  readonly live = new Live(throttledSchedule());
  phase: Phase = 'waiting';
  palette: Palette = new Map();
  private readonly asking: RequestClient;
  private readonly presence: SharedPresence;
  private readonly code: CodeWriter | undefined;
  /** Settles when the kernel has stored the secrets that were typed or copied, if any. */
  private secrets: Promise<unknown> | undefined;
  private readonly emitter = new Emitter();

  /** @param signal Ends the session. */
  constructor(
    private readonly model: WidgetModel,
    signal: AbortSignal
  ) {
    const ask: Host['ask'] = (question, args) =>
      this.secrets?.then(() => this.askNow(question, args)) ?? this.askNow(question, args);
    const request: WriterRequest = { doc: this.doc, live: this.live, ask, signal };
    document.dispatchEvent(new CustomEvent(WRITER_REQUEST, { detail: request }));
    this.code = request.writer;
    this.asking = new RequestClient(frame => {
      try {
        model.send(frame);
        return true;
      } catch {
        return false;
      }
    });
    const awareness = new KernelAwareness(model, this.doc.ydoc.clientID, signal);
    this.presence = new SharedPresence(awareness, callback => setTimeout(callback, PRESENCE_MS));
    listen(
      model,
      ['msg:custom'],
      message => {
        if (this.asking.take(message) || awareness.take(message) || this.code?.take(message))
          return;
        if (isObject(message) && message['kind'] === 'palette') {
          this.palette = parsePalette(message['types'], this.palette);
          this.notify();
          return;
        }
        if (isObject(message) && message['kind'] === 'consent') {
          this.live.say('warn', String(message['message']), {
            label: 'Deploy anyway',
            run: () => {
              this.command('deploy', { confirmed: true });
            }
          });
        }
        const frame = parseFrame(message);
        if (frame) this.live.take(frame);
      },
      signal
    );
    const sync = syncFlow(model, this.doc, signal, {
      lacksPalette: () => this.palette.size === 0,
      onContact: () => {
        if ([AWAY, GONE].includes(this.live.banner())) this.live.setBanner('');
        this.enter('live');
      },
      onLost: this.onLost,
      code: this.code
    });
    const onAway = (): void => {
      if (!this.live.banner()) this.live.setBanner(AWAY); // also fires for a dead kernel
    };
    watchKernel(model, signal, { onLost: this.onLost, onAway, onBack: sync.ask });
    const reloadPalette = (): void => void this.ask('palette.reload').catch(() => undefined);
    window.addEventListener(PALETTE_CHANGED, reloadPalette);
    signal.addEventListener('abort', () => {
      window.removeEventListener(PALETTE_CHANGED, reloadPalette);
      this.emitter.clear();
      this.doc.destroy();
    });
  }

  /** Calls the listener when the phase or the palette changes. */
  subscribe(listener: () => void): () => void {
    return this.emitter.subscribe(listener);
  }

  host(): Host {
    const host = hostOf(this.model, this.command, this.ask, this.presence, () => {
      this.notify();
    });
    return this.code ? { ...host, code: this.code } : host;
  }

  /** Sends a command once the kernel has the edits before it. Only Stop survives their refusal. */
  private readonly command = (command: string, rest: JsonObject = {}): void => {
    const send = (isAccepted: boolean): void => {
      try {
        if (isAccepted) this.model.send({ kind: 'command', command, ...rest });
      } catch {
        this.onLost();
      }
    };
    const pending = this.code?.pending(command);
    if (pending) void pending.then(send);
    else send(true);
  };

  /** Sends a request once the kernel has the edits before it. Secrets go first: code refers to them. */
  readonly ask: Host['ask'] = (question, args) => {
    const send = (): ReturnType<Host['ask']> => this.askNow(question, args);
    if (!question.startsWith('editor.secrets.'))
      return this.code?.pending(question)?.then(send) ?? send();
    const reply = send();
    this.secrets = Promise.allSettled([this.secrets, reply]);
    return reply;
  };

  private readonly askNow: Host['ask'] = (question, args) =>
    this.phase === 'lost'
      ? Promise.reject(new AskError(GONE, 'Lost'))
      : this.asking.ask(question, args);

  private readonly onLost = (): void => {
    this.code?.lose();
    this.asking.lose();
    this.live.setBanner(GONE);
    this.live.take({ ...this.live.state(), running: false, message: '' });
    this.enter('lost');
  };

  private enter(phase: Phase): void {
    if (phase === this.phase) return;
    this.phase = phase;
    this.notify();
  }

  private notify(): void {
    this.emitter.emit();
  }
}
