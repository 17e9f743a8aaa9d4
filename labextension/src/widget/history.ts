/**
 * Lists, loads and saves a notebook flow's revisions through its kernel
 * (`vgd_kernel/notebook/revisions.py`).
 */

import type { Host } from '../canvas/host.js';
import { isObject } from '../model/entry.js';
import { checkEntries } from '../model/parse.js';
import { newestFirst, parseRevisions, type History } from '../model/revisions/history.js';

export function kernelHistory(ask: Host['ask']): History {
  return {
    list: async () => newestFirst(parseRevisions(await ask('revisions.list'), 'kept')),
    entries: async ({ number }) => {
      const response = await ask('revisions.entries', { number });
      return checkEntries(isObject(response) ? response['flow'] : response);
    },
    commit: async message => {
      await ask('revisions.commit', { message });
    }
  };
}
