/** Adds the offer to rename a column to the editor's lazily loaded bundle. */

import type { TableExtras } from '../canvas/extras.js';
import { offerRename } from './offerRename.js';

export default { offerRename } satisfies TableExtras;
