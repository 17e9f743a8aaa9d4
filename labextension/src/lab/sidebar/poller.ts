/** Polls a function at an interval, and discards stale results. */

import { reasonOf } from '../../model/reason.js';

export const EVERY_MS = 2000;

/** The polling interval after a failure. */
export const AFTER_FAILURE_MS = 5000;

export class Poller {
  private isActive = false;
  private timer: ReturnType<typeof setTimeout> | null = null;
  private turn = 0;

  /**
   * @param poll Fetches data and returns a function that applies it, which is not called if a later
   * poll has started.
   * @param fail Called with the error text of a failed poll.
   */
  constructor(
    private readonly poll: () => Promise<() => void>,
    private readonly fail: (reason: string) => void
  ) {}

  resume(): void {
    if (this.isActive) return;
    this.isActive = true;
    void this.now();
  }

  /** Stops polling and discards the pending result. */
  pause(): void {
    this.isActive = false;
    this.turn += 1;
    if (this.timer !== null) clearTimeout(this.timer);
  }

  /** Polls immediately and restarts the interval. */
  async now(): Promise<void> {
    const turn = (this.turn += 1);
    if (this.timer !== null) clearTimeout(this.timer);
    let wait = EVERY_MS;
    try {
      const take = await this.poll();
      if (turn === this.turn) take();
    } catch (error) {
      wait = AFTER_FAILURE_MS;
      if (turn === this.turn) this.fail(reasonOf(error));
    }
    if (turn !== this.turn || !this.isActive) return;
    this.timer = setTimeout(() => void this.now(), wait);
  }
}
