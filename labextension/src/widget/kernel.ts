/**
 * Detects that a widget's kernel has died or is unreachable.
 *
 * A model only emits `comm:close` and `comm_live_update`, and neither fires when the server
 * restarts a dead kernel. JupyterLab's widget manager exposes the kernel, whose signals do. In VS
 * Code and Colab, only the two events are available.
 */

import { isObject } from '../model/entry.js';
import { listen, type WidgetModel } from './model.js';

const LOST = new Set<unknown>([
  'restarting',
  'autorestarting',
  'dead',
  'terminating',
  'disconnected'
]);

interface Watcher {
  /** The comm may be dead. */
  readonly onLost: () => void;
  /** The kernel is unreachable; the page reconnects automatically. */
  readonly onAway: () => void;
  /** The connection is restored. */
  readonly onBack: () => void;
}

export function watchKernel(
  model: WidgetModel,
  signal: AbortSignal,
  { onLost, onAway, onBack }: Watcher
): void {
  listen(
    model,
    ['comm:close', 'comm_live_update'],
    () => {
      onLost();
      onBack();
    },
    signal
  );
  const manager = model.widget_manager;
  const kernel: unknown = isObject(manager) ? manager['kernel'] : null;
  if (!isObject(kernel)) return;
  const onStatus = (_kernel: unknown, status: unknown): void => {
    if (LOST.has(status)) onLost();
    else if (status === 'connecting') onAway();
    else if (status === 'connected') onBack();
  };
  const sources = [kernel['statusChanged'], kernel['connectionStatusChanged']].filter(isSignal);
  for (const source of sources) source.connect(onStatus);
  signal.addEventListener('abort', () => {
    for (const source of sources) source.disconnect(onStatus);
  });
}

type Slot = (sender: unknown, value: unknown) => void;

interface Signal {
  connect(slot: Slot): unknown;
  disconnect(slot: Slot): unknown;
}

function isSignal(value: unknown): value is Signal {
  return (
    isObject(value) &&
    typeof value['connect'] === 'function' &&
    typeof value['disconnect'] === 'function'
  );
}
