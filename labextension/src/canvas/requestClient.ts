/** A request-response client over a connection that carries frames in both directions. */

import { isObject, textOf, type Json, type JsonObject } from '../model/entry.js';

/** The request timeout. The server uses the same one for workers. */
const TIMEOUT_MS = 30_000;

/** A request failed or timed out. */
export class AskError extends Error {
  override readonly name = 'AskError';

  constructor(
    message: string,
    /** Name of the error in Python; `Lost` when there is no answer. */
    readonly reason: string
  ) {
    super(message);
  }
}

interface PendingRequest {
  readonly resolve: (value: Json) => void;
  readonly reject: (error: AskError) => void;
  readonly timer: ReturnType<typeof setTimeout>;
}

/** Matches responses to requests. IDs have a random prefix, since other views see them too. */
export class RequestClient {
  private readonly waiting = new Map<string, PendingRequest>();
  private readonly prefix = Math.random().toString(36).slice(2, 10);
  private count = 0;

  /** @param send Sends a frame, and returns whether there was a connection. */
  constructor(private readonly send: (frame: JsonObject) => boolean) {}

  ask(question: string, args: JsonObject = {}): Promise<Json> {
    const id = `${this.prefix}-${(this.count += 1)}`;
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        this.waiting.delete(id);
        reject(
          new AskError(
            `The ${question} request timed out after 30 s. The kernel or server may be busy.`,
            'Lost'
          )
        );
      }, TIMEOUT_MS);
      this.waiting.set(id, { resolve, reject, timer });
      if (!this.send({ kind: 'ask', id, question, args })) this.lose();
    });
  }

  /** Handles a frame, and returns whether it is a response to this view or another. */
  take(frame: unknown): boolean {
    if (!isObject(frame) || frame['kind'] !== 'answer') return false;
    const id = textOf(frame['id']);
    const waiting = this.waiting.get(id);
    if (!waiting) return true;
    this.waiting.delete(id);
    clearTimeout(waiting.timer);
    const { error } = frame;
    if (isObject(error)) {
      waiting.reject(new AskError(textOf(error['message']), textOf(error['reason'])));
    } else {
      waiting.resolve((frame['value'] ?? null) as Json);
    }
    return true;
  }

  /** Rejects all pending requests because the connection was lost. */
  lose(): void {
    for (const { reject, timer } of this.waiting.values()) {
      clearTimeout(timer);
      reject(new AskError('The connection was lost. Try again after it is restored.', 'Lost'));
    }
    this.waiting.clear();
  }
}
