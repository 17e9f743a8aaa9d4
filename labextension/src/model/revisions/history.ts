/** Types and parsers for a flow's revisions, both saved and deployed. */

import { isObject, textOf, type Entry } from '../entry.js';

export interface Revision {
  /** Distinct among all that are listed. */
  readonly key: string;
  readonly kind: 'kept' | 'deployed';
  readonly number: number;
  readonly message: string;
  readonly author: string;
  /** Milliseconds since the epoch. */
  readonly created: number;
}

/** The revision storage of the open flow. */
export interface History {
  /** All of them, newest first. */
  list(): Promise<readonly Revision[]>;
  entries(revision: Revision): Promise<readonly Entry[]>;
  /** Saves the entries as the next revision. */
  commit(message: string, entries: readonly Entry[]): Promise<void>;
}

/** Parses a revision list from a server or kernel, skipping invalid items. */
export function parseRevisions(data: unknown, kind: Revision['kind']): Revision[] {
  const list: unknown = isObject(data) ? data['revisions'] : null;
  if (!Array.isArray(list)) return [];
  return list.filter(isObject).map(item => {
    const number = typeof item['number'] === 'number' ? item['number'] : 0;
    const created = typeof item['created'] === 'number' ? item['created'] : 0;
    return {
      key: `${kind}-${number}`,
      kind,
      number,
      message: textOf(item['message']),
      author: textOf(item['author']) || textOf(item['owner']),
      created: created * 1000
    };
  });
}

export function newestFirst(revisions: readonly Revision[]): Revision[] {
  return [...revisions].sort((one, other) => other.created - one.created);
}

/** The title of a revision: its message, or else its number. */
export function titleOf(revision: Revision): string {
  if (revision.message) return revision.message;
  return revision.kind === 'deployed'
    ? `Deployment ${revision.number}`
    : `Revision ${revision.number}`;
}
