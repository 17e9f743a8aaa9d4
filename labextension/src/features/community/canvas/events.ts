/** Window events that a canvas sends to JupyterLab and to other canvases. */

import { PALETTE_CHANGED } from '../../../canvas/host.js';

export function announcePalette(): void {
  window.dispatchEvent(new Event(PALETTE_CHANGED));
}
