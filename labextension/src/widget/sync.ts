/**
 * Synchronizes the Yjs document with the kernel over the comm (`vgd_kernel/notebook/widget.py`).
 *
 * `y-sv` carries a state vector and `y-up` an update. Both sides send a vector on connecting, which
 * exchanges the edits made while they were disconnected. `ask` repeats that handshake.
 */

import * as Y from 'yjs';
import { isObject, type JsonObject } from '../model/entry.js';
import type { FlowDoc } from '../model/flow.js';
import { bytesOf, listen, type WidgetModel } from './model.js';

/**
 * JupyterLab creates a subshell only after the first comm opens; a busy kernel is deaf until then.
 */
const FIRST_WAIT_MS = 250;
const LAST_WAIT_MS = 8000;

interface Listener {
  /** If true, the node types are requested together with the flow. */
  readonly lacksPalette: () => boolean;
  readonly onContact: () => void;
  readonly onLost: () => void;
  /** While it is active, it delivers the user's edits to the kernel. */
  readonly code: { readonly isActive: boolean; write(update: Uint8Array): void } | undefined;
}

export function syncFlow(
  model: WidgetModel,
  doc: FlowDoc,
  signal: AbortSignal,
  { lacksPalette, onContact, onLost, code }: Listener
): { readonly ask: () => void } {
  const remote = Symbol('kernel');
  let isSynced = false;
  const send = (kind: string, data: Uint8Array, rest: JsonObject = {}): void => {
    const copy = new Uint8Array(data);
    try {
      model.send({ kind, ...rest }, undefined, [copy.buffer]);
    } catch {
      onLost(); // a comm whose kernel is gone throws; the edit stays in the document
    }
  };
  listen(
    model,
    ['msg:custom'],
    (message, buffers) => {
      const [bytes] = bytesOf(buffers);
      if (!isObject(message) || !bytes) return;
      if (message['kind'] === 'y-up') doc.receive(bytes, remote);
      if (message['kind'] === 'y-sv') {
        isSynced = true;
        if (!code?.isActive) send('y-up', Y.encodeStateAsUpdate(doc.ydoc, bytes));
      }
      onContact();
    },
    signal
  );
  const onUpdate = (update: Uint8Array, origin: unknown): void => {
    if (origin === remote) return;
    if (code?.isActive) code.write(update);
    else send('y-up', update);
  };
  doc.ydoc.on('update', onUpdate);
  signal.addEventListener('abort', () => {
    doc.ydoc.off('update', onUpdate);
  });
  const ask = (): void => {
    send('y-sv', Y.encodeStateVector(doc.ydoc), lacksPalette() ? { palette: true } : {});
  };
  const handshake = (wait: number): void => {
    if (isSynced || signal.aborted) return;
    ask();
    if (wait <= LAST_WAIT_MS) setTimeout(handshake, wait, wait * 2);
  };
  handshake(FIRST_WAIT_MS);
  return { ask };
}
