/** Filters, sorts and formats the list of devices, and parses edited labels. */

import type { Device } from '../../../generated/rest.js';

export function labelTexts({ labels }: Pick<Device, 'labels'>): string[] {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .toSorted();
}

export function diskShare({ disk_bytes, disk_limit_bytes }: Device): number | null {
  return disk_bytes === null || !disk_limit_bytes ? null : disk_bytes / disk_limit_bytes;
}

/** What each column is sorted by. Heartbeats must not reorder the connected devices. */
const SORT_KEYS = {
  Name: device => device.name,
  State: device => (device.online ? 2 : 1) - (device.problem ? 2 : 0),
  'Last seen': device => (device.online ? Number.MAX_VALUE : device.last_seen),
  Version: device => device.version,
  Labels: device => labelTexts(device).join(),
  Flows: device => device.flows.join(),
  Backlog: device => device.backlog,
  Disk: device => diskShare(device) ?? -1
} satisfies Record<string, (device: Device) => string | number>;

export type Column = keyof typeof SORT_KEYS;
export const COLUMNS = Object.keys(SORT_KEYS) as Column[];

export interface Order {
  readonly column: Column;
  readonly isDescending: boolean;
}

const collator = new Intl.Collator('en', { numeric: true });

export function sorted(devices: readonly Device[], { column, isDescending }: Order): Device[] {
  return devices.toSorted((one, other) => {
    const [a, b] = [SORT_KEYS[column](one), SORT_KEYS[column](other)];
    const order = typeof a === 'number' ? a - Number(b) : collator.compare(a, String(b));
    return (isDescending ? -order : order) || collator.compare(one.name, other.name);
  });
}

/** Every word has to occur; `key=value` has to be a whole label. */
export function matches(device: Device, filter: string): boolean {
  const { name, state, version, hostname, address, connection, flows, problem } = device;
  const labels = labelTexts(device).map(label => label.toLowerCase());
  const facts = [name, state, version, hostname, address, connection, ...flows, ...labels];
  const text = [...facts, problem && badgeOf(device)].join(' ').toLowerCase();
  const words = filter.toLowerCase().split(/[\s,]+/);
  return words.every(word => (/=./.test(word) ? labels.includes(word) : text.includes(word)));
}

export function badgeOf({ clones }: Device): string {
  return clones > 0 ? 'cloned' : 'warning';
}

/** Returns the label changes for edited text, or null if it is not a list of KEY=VALUE pairs. */
export function labelChanges(
  before: Device['labels'],
  text: string
): Record<string, string | null> | null {
  const changes = new Map<string, string | null>(Object.keys(before).map(key => [key, null]));
  for (const pair of text.split(',').filter(each => each.trim())) {
    const [, key, value] = /^\s*([^=]+?)\s*=\s*(.*?)\s*$/.exec(pair) ?? [];
    if (key === undefined || value === undefined) return null;
    if (before[key] === value) changes.delete(key);
    else changes.set(key, value);
  }
  return Object.fromEntries(changes);
}
