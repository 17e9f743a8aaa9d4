/** The versions of nodes. The migrations themselves are in `vgd_kernel.model.migrations`. */

import type { Entry, Json, JsonObject } from './entry.js';
import type { Palette } from './palette.js';
import { checkEntries } from './parse.js';

export const VERSION = 'vgdVersion';

/**
 * Has the backend migrate entries if any is older than its type. Without a backend they keep their
 * versions, so whatever loads them next migrates them.
 */
export async function migrated(
  entries: readonly Entry[],
  palette: Palette,
  backend: { ask(question: string, args: JsonObject): Promise<Json> }
): Promise<Entry[]> {
  const isOld = (entry: Entry): boolean =>
    Number(entry[VERSION] ?? 0) < Number(palette.get(entry.type)?.defaults[VERSION] ?? 0);
  if (!entries.some(isOld)) return [...entries];
  try {
    return checkEntries(await backend.ask('editor.migrate', { flow: [...entries] }));
  } catch {
    return [...entries];
  }
}
