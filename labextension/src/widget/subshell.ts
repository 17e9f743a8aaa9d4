/** Lets the kernel answer a comm while a cell runs. */

import { isObject } from '../model/entry.js';

/**
 * Moves one of JupyterLab's comms to a subshell. Since version 4.7 that is off by default, because
 * not all handlers are thread-safe; ours are. Versions before 4.4 have no subshells.
 */
export function preferSubshell(comm: unknown): void {
  if (isObject(comm) && comm['commsOverSubshells'] === 'disabled')
    comm['commsOverSubshells'] = 'perCommTarget';
}
