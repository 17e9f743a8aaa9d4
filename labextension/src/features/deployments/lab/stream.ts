/** Streams a deployment's live frames over a WebSocket that reconnects automatically. */

import type { JsonObject } from '../../../model/entry.js';
import type { Api } from '../../../lab/api.js';

const FIRST_WAIT_MS = 500;
const LONGEST_WAIT_MS = 10_000;

interface StreamEvents {
  onFrame(data: unknown): void;
  onOpen(): void;
  /** The connection was lost; the next attempt is in `waitMs`. */
  onBreak(waitMs: number): void;
}

export class Stream {
  private socket: WebSocket | null = null;
  private timer: ReturnType<typeof setTimeout> | null = null;
  private wait = FIRST_WAIT_MS;
  private closed = false;
  private early: JsonObject[] = [];

  constructor(
    private readonly api: Api,
    private readonly name: string,
    private readonly events: StreamEvents
  ) {
    this.open();
  }

  /** Sends a frame, or queues it while connecting. Returns false if there is no connection. */
  send(frame: JsonObject): boolean {
    switch (this.socket?.readyState) {
      case WebSocket.OPEN:
        this.socket.send(JSON.stringify(frame));
        return true;
      case WebSocket.CONNECTING:
        this.early.push(frame);
        return true;
      default:
        return false;
    }
  }

  close(): void {
    this.closed = true;
    if (this.timer !== null) clearTimeout(this.timer);
    this.socket?.close();
  }

  private open(): void {
    const socket = this.api.socket(['deployments', this.name, 'stream'], { numbers: 'marked' });
    this.socket = socket;
    socket.onopen = () => {
      this.wait = FIRST_WAIT_MS;
      this.events.onOpen();
      for (const frame of this.early.splice(0)) this.send(frame);
    };
    socket.onmessage = (event: MessageEvent<unknown>) => {
      if (typeof event.data === 'string') this.events.onFrame(JSON.parse(event.data));
    };
    socket.onclose = () => {
      this.early = [];
      if (this.closed) return;
      this.events.onBreak(this.wait);
      this.timer = setTimeout(() => {
        this.open();
      }, this.wait);
      this.wait = Math.min(this.wait * 2, LONGEST_WAIT_MS);
    };
  }
}
