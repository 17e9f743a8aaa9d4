/** Reorders and duplicates the tabs of a flow. */

import { copies, type Origins } from './copy.js';
import { isTab, tabOf, textOf, type Entry } from './entry.js';
import type { FlowWriter } from './flow.js';

/** Puts a tab before another one; null: at the end. The other entries keep their order. */
export function moveTab(writer: FlowWriter, tab: string, before: string | null): void {
  if (tab === before) return;
  const tabs = writer.entries().filter(entry => isTab(entry) && entry.id !== tab);
  const last = tabs.at(-1);
  if (before !== null) writer.place(tab, before);
  else if (last) {
    const entries = writer.entries();
    const after = entries[entries.findIndex(entry => entry.id === last.id) + 1];
    writer.place(tab, after?.id ?? null);
  }
}

/** Moves a tab by one place among the tabs; at the end nothing happens. */
export function shiftTab(writer: FlowWriter, tab: string, by: 1 | -1): void {
  const tabs = writer.entries().filter(isTab);
  const at = tabs.findIndex(entry => entry.id === tab);
  const to = at + by;
  if (at < 0 || to < 0 || to >= tabs.length) return;
  moveTab(writer, tab, tabs[by < 0 ? to : to + 1]?.id ?? null);
}

/** Duplicates a tab and its contents, and returns the new ID. For `origins`, see `copies`. */
export function duplicateTab(writer: FlowWriter, tab: string, origins?: Origins): string {
  const entries = writer.entries().filter(entry => entry.id === tab || tabOf(entry) === tab);
  const label = textOf(writer.get(tab)?.['label']);
  const fresh = copies(entries, '', { x: 0, y: 0 }, undefined, origins);
  for (const entry of fresh) writer.add(isTab(entry) ? named(entry, `${label} copy`) : entry);
  const copyId = fresh.find(isTab)?.id ?? '';
  const tabs = writer.entries().filter(isTab);
  const next = tabs[tabs.findIndex(entry => entry.id === tab) + 1];
  if (next && next.id !== copyId) moveTab(writer, copyId, next.id);
  return copyId;
}

function named(entry: Entry, label: string): Entry {
  return { ...entry, label };
}
