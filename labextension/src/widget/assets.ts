/** Loads the widget's JavaScript and CSS bundles from the kernel on demand, over the comm. */

import { isObject, textOf } from '../model/entry.js';
import type { Extras } from '../canvas/extras.js';
import { bytesOf, listen, type WidgetModel } from './model.js';

const LIMIT_MS = 60_000;

/** The first messages on a new comm can be lost, so requests are retried with backoff. */
const AGAIN_MS = 4000;

const GONE = 'The kernel is no longer running. Run the cell again.';

/** One copy for all widgets of the page. */
let loading: Promise<Extras> | null = null;

export function loadExtras(model: WidgetModel): Promise<Extras> {
  loading ??= importExtras(model).catch((error: unknown) => {
    loading = null; // the next call retries
    throw error;
  });
  return loading;
}

async function importExtras(model: WidgetModel): Promise<Extras> {
  const code = await fetchAsset(model, 'extras.js');
  return ((await importText(new Uint8Array(code))) as { default: Extras }).default;
}

/** Imports a module from its source. Its URL stays valid, so that another module can import it. */
export function importText(code: BlobPart): Promise<unknown> {
  const url = URL.createObjectURL(new Blob([code], { type: 'text/javascript' }));
  // stops webpack, which bundles this for JupyterLab, from resolving the URL
  return import(/* webpackIgnore: true */ url);
}

/** Requests one of the widget's files from the kernel (`vgd_kernel/notebook/widget.py`). */
export async function fetchAsset(
  model: WidgetModel,
  name: string,
  limit = LIMIT_MS
): Promise<Uint8Array> {
  const controller = new AbortController();
  try {
    return await new Promise<Uint8Array>((resolve, reject) => {
      const timer = setTimeout(() => {
        reject(
          new Error(`The kernel did not send ${name} within ${limit / 1000} s. It may be busy.`)
        );
      }, limit);
      let again: ReturnType<typeof setTimeout>;
      const lose = (): void => {
        reject(new Error(GONE));
      };
      const ask = (wait: number): void => {
        try {
          model.send({ kind: 'asset', name });
          again = setTimeout(ask, wait, wait * 2);
        } catch {
          lose(); // a comm whose kernel is gone throws
        }
      };
      controller.signal.addEventListener('abort', () => {
        clearTimeout(timer);
        clearTimeout(again);
      });
      listen(
        model,
        ['msg:custom'],
        (message, buffers) => {
          if (!isObject(message) || message['kind'] !== 'asset' || message['name'] !== name) return;
          const [bytes] = bytesOf(buffers);
          if (bytes) resolve(bytes);
          else reject(new Error(textOf(message['error']) || `The kernel did not send ${name}.`));
        },
        controller.signal
      );
      listen(model, ['comm:close'], lose, controller.signal);
      ask(AGAIN_MS);
    });
  } finally {
    controller.abort();
  }
}
