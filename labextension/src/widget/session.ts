/**
 * A widget's session with a flow in a kernel: holds the document, palette, live state and presence,
 * dispatches comm messages, and reports a lost kernel.
 */

import { AskError, RequestClient } from '../canvas/requestClient.js';
import { PALETTE_CHANGED, type Host } from '../canvas/host.js';
import { throttledSchedule } from '../canvas/throttle.js';
import { isObject } from '../model/entry.js';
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

export class FlowSession {
  readonly doc = new FlowDoc();
  readonly live = new Live(throttledSchedule());
  phase: Phase = 'waiting';
  palette: Palette = new Map();
  private readonly asking: RequestClient;
  private readonly presence: SharedPresence;
  private readonly listeners = new Set<() => void>();

  /** @param signal Ends the session. */
  constructor(
    private readonly model: WidgetModel,
    signal: AbortSignal
  ) {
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
        if (this.asking.take(message) || awareness.take(message)) return;
        if (isObject(message) && message['kind'] === 'palette') {
          this.palette = parsePalette(message['types']);
          this.notify();
          return;
        }
        const frame = parseFrame(message);
        if (frame) this.live.take(frame);
      },
      signal
    );
    const sync = syncFlow(model, this.doc, signal, {
      lacksPalette: () => this.palette.size === 0,
      onContact: () => {
        this.live.setBanner('');
        this.enter('live');
      },
      onLost: this.onLost
    });
    const onAway = (): void => {
      if (!this.live.banner()) this.live.setBanner(AWAY); // also fires for a dead kernel
    };
    watchKernel(model, signal, { onLost: this.onLost, onAway, onBack: sync.ask });
    const reloadPalette = (): void => void this.ask('palette.reload').catch(() => undefined);
    window.addEventListener(PALETTE_CHANGED, reloadPalette);
    signal.addEventListener('abort', () => {
      window.removeEventListener(PALETTE_CHANGED, reloadPalette);
      this.listeners.clear();
      this.doc.destroy();
    });
  }

  /** Calls the listener when the phase or the palette changes. */
  subscribe(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  host(): Host {
    return hostOf(this.model, this.onLost, this.ask, this.presence, () => {
      this.notify();
    });
  }

  private readonly ask: Host['ask'] = (question, args) =>
    this.phase === 'lost'
      ? Promise.reject(new AskError(GONE, 'Lost'))
      : this.asking.ask(question, args);

  private readonly onLost = (): void => {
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
    for (const listener of [...this.listeners]) listener();
  }
}
