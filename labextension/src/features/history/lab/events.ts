/** The window event that asks the history plugin to open a stored run. */

import type { Place } from '../model/history.js';

/** A window event whose `detail` is a `Place`. */
export const OPEN_HISTORY = 'vgd-open-history';

export function openHistory(place: Place): void {
  window.dispatchEvent(new CustomEvent(OPEN_HISTORY, { detail: place }));
}
