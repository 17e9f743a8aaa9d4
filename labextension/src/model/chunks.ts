/** Joins streamed chunks into one debug line; see `vgd_kernel/toolkit/llm/streaming.py`. */

import type { DebugEvent, RunEvent } from './frames.js';

interface Line {
  readonly event: RunEvent;
}

/** Appends a chunk to its stream's line, in place. Returns false if it needs a new line. */
export function joinChunk(lines: Line[], event: DebugEvent): boolean {
  const { piece, value } = event;
  const isText = piece?.kind === 'text' && typeof value === 'string';
  if (!piece || !(isText || piece.kind === 'end')) return false;
  for (let index = lines.length - 1; index >= 0; index -= 1) {
    const line = lines[index];
    const before = line?.event;
    if (!line || before?.kind !== 'debug' || before.node !== event.node) continue;
    if (before.piece?.id !== piece.id || before.piece.kind !== 'text') continue;
    if (typeof before.value !== 'string') return false;
    lines[index] = { ...line, event: isText ? { ...event, value: before.value + value } : event };
    return true;
  }
  return false;
}
