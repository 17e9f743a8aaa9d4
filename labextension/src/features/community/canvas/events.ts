/** Events of the window by which a canvas reaches what is around it, and other canvases. */

import type { JsonObject } from '../../../model/entry.js';
import { PALETTE_CHANGED } from '../../../canvas/host.js';

/** A page of a flow is to be shown; who can show it cancels the event. */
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
