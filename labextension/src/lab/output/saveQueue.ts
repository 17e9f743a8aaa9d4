/**
 * Serializes a notebook's saves, since JupyterLab mistakes concurrent ones for a change on disk.
 */

import type { DocumentRegistry } from '@jupyterlab/docregistry';

type Context = Pick<DocumentRegistry.Context, 'save' | 'isDisposed'>;

const ofContext = new WeakMap<Context, SaveQueue>();

export class SaveQueue {
  /** When the last one began. */
  beganAt = 0;
  private waiting = 0;

  /** Wraps `context.save`, so that every save is queued. */
  private constructor(private readonly context: Context) {
    const save = context.save.bind(context);
    let last: Promise<unknown> = Promise.resolve();
    context.save = () => {
      this.waiting += 1;
      const own = last.then(() => {
        this.waiting -= 1;
        this.beganAt = Date.now();
        return context.isDisposed ? undefined : save(); // a closed notebook would show an error
      });
      last = own.catch(() => undefined); // the caller gets the error
      return own;
    };
  }

  /** The same for all outputs of a notebook. */
  static of(context: Context): SaveQueue {
    const saves = ofContext.get(context) ?? new SaveQueue(context);
    ofContext.set(context, saves);
    return saves;
  }

  /** Saves again, unless a save is already queued. */
  again(): void {
    if (this.waiting === 0) void this.context.save();
  }
}
