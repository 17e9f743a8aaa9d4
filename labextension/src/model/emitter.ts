/** Notifies listeners. The stores of all layers use it, also in pages that have no Lumino. */

export class Emitter<Args extends readonly unknown[] = []> {
  private readonly listeners = new Set<(...args: Args) => void>();

  /** Adds a listener, and returns a function that removes it. */
  readonly subscribe = (listener: (...args: Args) => void): (() => void) => {
    this.listeners.add(listener);
    return () => {
      this.unsubscribe(listener);
    };
  };

  unsubscribe(listener: (...args: Args) => void): void {
    this.listeners.delete(listener);
  }

  /** Calls the present listeners. One that is added meanwhile waits for the next event. */
  emit(...args: Args): void {
    for (const listener of [...this.listeners]) listener(...args);
  }

  clear(): void {
    this.listeners.clear();
  }
}
