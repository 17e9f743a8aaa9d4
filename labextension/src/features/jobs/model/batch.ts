/** Distinguishes a batch, which runs to an end, from a flow that keeps listening. */

import type { Entry } from '../../../model/entry.js';
import type { Palette } from '../../../model/palette.js';

/** Whether no enabled node waits for outside events or repeats by itself. */
export function isBatch(entries: readonly Entry[], palette: Palette): boolean {
  return !entries.some(entry => {
    const type = palette.get(entry.type);
    if (!type || entry['d'] === true) return false;
    if (type.button === 'press') return Boolean(entry['repeat']) || Boolean(entry['crontab']);
    return type.listens;
  });
}
