/** The parts of the tables feature that the canvas loads on first use. */

import type { SaveScope } from '../../../canvas/slots.js';
import type { Entry } from '../../../model/entry.js';

export interface TableExtras {
  /** Offers to rename a column in the later steps, if the edit of a node has renamed one. */
  readonly offerRename: (scope: SaveScope, before: Entry) => void;
}
