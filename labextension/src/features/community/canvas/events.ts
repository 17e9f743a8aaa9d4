/** Window events that a canvas sends to JupyterLab and to other canvases. */

import type { JsonObject } from '../../../model/entry.js';
import { PALETTE_CHANGED } from '../../../canvas/host.js';

/** Requests a tab for a flow's page. The listener that handles it cancels the event. */
export const OPENING_PAGE = 'vgd-opening-page';

export interface PageRequest {
  readonly title: string;
  /** The body of the request `POST /pages`. */
  readonly page: JsonObject;
  readonly onError: (error: unknown) => void;
}

export function announcePalette(): void {
  window.dispatchEvent(new Event(PALETTE_CHANGED));
}
