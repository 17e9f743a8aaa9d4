/**
 * Asks the kernel or server to copy the secrets of copied nodes. The browser never sees them.
 * Pasted nodes that were not copied in this browser lose their secret markers.
 */

import type { Origins } from '../model/copy.js';
import { isObject, labelOf, type Entry } from '../model/entry.js';
import { secretsSet, withoutMarks, withSecrets } from '../model/secrets.js';
import { loadIds, saveIds } from './storage.js';
import type { EditorState } from './state.js';

type Parts = Pick<EditorState, 'host' | 'live' | 'store'>;

/** The storage key for the last entries with secrets that this browser copied. */
const COPIED = 'copied';

export function rememberCopied(entries: readonly Entry[]): void {
  const marked = entries.filter(entry => secretsSet(entry).length > 0);
  saveIds(
    COPIED,
    marked.map(entry => JSON.stringify(entry))
  );
}

/**
 * Strips secret markers from pasted entries that were not copied, unchanged, in this browser.
 * Otherwise, pasted text could send the secrets of a node whose ID it knows to another address.
 */
export function trusted(entries: readonly Entry[], live: Parts['live']): readonly Entry[] {
  const copied = loadIds(COPIED);
  const untrusted = entries.filter(
    entry => secretsSet(entry).length > 0 && !copied.has(JSON.stringify(entry))
  );
  if (untrusted.length > 0) warnMissing(live, untrusted);
  return entries.map(entry => (untrusted.includes(entry) ? withoutMarks(entry) : entry));
}

/** Copies the secrets. Missing ones lose their marker and are reported to the user. */
export async function copySecrets(parts: Parts, origins: Origins): Promise<void> {
  const { host, live, store } = parts;
  const pairs = [...origins].filter(([id]) => store.getSnapshot().byId.has(id)); // not refused
  if (pairs.length === 0) return;
  const nodes = Object.fromEntries(pairs);
  const answer: unknown = await host.ask('editor.secrets.copy', { nodes }).catch(() => null);
  const copiedNames = (id: string): unknown[] => {
    const names: unknown = isObject(answer) ? answer[id] : null;
    return Array.isArray(names) ? names : [];
  };
  const { byId } = store.getSnapshot();
  const incomplete = pairs
    .flatMap(([id]) => byId.get(id) ?? [])
    .filter(entry => !secretsSet(entry).every(name => copiedNames(entry.id).includes(name)));
  if (incomplete.length === 0) return;
  store.change(writer => {
    for (const entry of incomplete) {
      const names = secretsSet(entry).filter(name => copiedNames(entry.id).includes(name));
      writer.update(entry.id, { vgd: withSecrets(entry, names) });
    }
  });
  warnMissing(live, incomplete);
}

function warnMissing(live: Parts['live'], entries: readonly Entry[]): void {
  const names = entries.map(entry => `“${labelOf(entry)}”`).join(', ');
  live.say(
    'warn',
    `The secrets of ${names} were not copied. Enter them again in the node settings.`
  );
}
