/** The jobs and deployments that run a saved copy of a flow; see `vgd_kernel/notebook/change_detection.py`. */

import { VERSION } from '../../../model/version.js';
import { isObject, textOf, type Entry, type Json } from '../../../model/entry.js';

export interface Copy {
  readonly kind: 'job' | 'deployment';
  readonly id: string;
  readonly name: string;
  /** Its schedule or revision. */
  readonly about: string;
  /** Null for a job that reads the flow file itself on each run. */
  readonly isCurrent: boolean | null;
  /** An update also starts it. */
  readonly isStopped: boolean;
  /** The call that made it is no longer in the notebook. */
  readonly isOrphaned?: boolean;
  /** The labels of further buttons. */
  readonly actions?: readonly string[];
  /** The name under which it runs the flow, if that was renamed since. */
  readonly formerName?: string;
}

const LAYOUT = new Set(['x', 'y', 'w', 'h', VERSION]);

export function parseCopies(data: unknown): Copy[] {
  return (Array.isArray(data) ? data : []).filter(isObject).map(row => ({
    kind: row['kind'] === 'job' ? 'job' : 'deployment',
    id: textOf(row['id']),
    name: textOf(row['name']),
    about: textOf(row['about']),
    isCurrent: row['isCurrent'] === null ? null : row['isCurrent'] === true,
    isStopped: row['isStopped'] === true,
    isOrphaned: row['isOrphaned'] === true,
    actions: Array.isArray(row['actions']) ? row['actions'].map(textOf) : [],
    formerName: textOf(row['formerName'])
  }));
}

/** Returns both flows without pins and in the current layout, neither of which affects a copy. */
export function comparable(
  saved: readonly Entry[],
  current: readonly Entry[]
): { saved: Entry[]; current: Entry[] } {
  const byId = new Map(current.map(entry => [entry.id, entry]));
  const moved = saved.map(entry => {
    const fields = Object.entries(entry).filter(([key]) => !LAYOUT.has(key));
    const layout = Object.entries(byId.get(entry.id) ?? entry).filter(([key]) => LAYOUT.has(key));
    return Object.fromEntries([...fields, ...layout]) as Entry;
  });
  return { saved: moved.map(withoutPin), current: current.map(withoutPin) };
}

function withoutPin(entry: Entry): Entry {
  const { vgd, ...fields } = entry;
  const { pin: _, ...options }: Record<string, Json | undefined> = isObject(vgd) ? vgd : {};
  return (Object.keys(options).length > 0 ? { ...fields, vgd: options } : fields) as Entry;
}
