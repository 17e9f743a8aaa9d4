/** Merges a proposal into the current flow, and lists the changes and conflicts for review. */

import { sameJson, tabOf, textOf, type Entry, type Json } from '../../../model/entry.js';
import type { Palette } from '../../../model/palette.js';
import {
  differences,
  type EntryDifference,
  type FieldDifference
} from '../../../model/revisions/difference.js';
import { lineDifference } from '../../../model/revisions/lines.js';
import { merge } from '../../../model/revisions/merge.js';
import { separated } from '../../../model/revisions/overlaps.js';

export interface Proposal {
  /** Set if `flow.assist` made it. */
  readonly id?: string;
  readonly before: readonly Entry[];
  readonly after: readonly Entry[];
  readonly problems: readonly string[];
  readonly answer?: string;
}

export interface Review {
  readonly before: readonly Entry[];
  readonly after: readonly Entry[];
  readonly differences: readonly EntryDifference[];
  /** Why the proposal cannot be accepted; empty if it can. */
  readonly obstacle: string;
}

const IN_PICTURE = new Set(['id', 'type', 'name', 'z', 'x', 'y', 'wires']);
const ORDER = ['added', 'removed', 'changed', 'moved'];
const SHORT_VALUE = 100;

export function review(proposal: Proposal, current: readonly Entry[], palette: Palette): Review {
  const { entries: merged, conflicts } = merge(proposal.before, current, proposal.after);
  const entries = separated(merged, current, proposal.after);
  const known = new Map([...proposal.before, ...current, ...entries].map(e => [e.id, e]));
  const changes = differences(current, entries).map(change => {
    const entry = known.get(change.id);
    const fields = change.kind === 'added' && entry ? settingsOf(entry, palette) : change.fields;
    return { ...change, fields: fields.map(inFull) };
  });
  const touched = new Set(changes.flatMap(({ id }) => [id, textOf(known.get(id)?.['z'])]));
  const ids = new Set(entries.map(({ id }) => id));
  const lostTabs = entries.map(tabOf).filter(tab => known.has(tab) && !ids.has(tab));
  const names = [...new Set([...conflicts.map(({ id }) => id), ...lostTabs])].map(
    id => `“${textOf(known.get(id)?.['name']) || textOf(known.get(id)?.['label']) || id}”`
  );
  let obstacle = '';
  if (names.length > 0)
    obstacle = `${names.join(', ')} changed after this was proposed. Undo that edit, or ask again.`;
  else if (current.some(entry => entry['locked'] === true && touched.has(entry.id)))
    obstacle = 'This changes a locked tab. Unlock the tab, and ask again.';
  return {
    before: current,
    after: entries,
    differences: changes.toSorted((a, b) => ORDER.indexOf(a.kind) - ORDER.indexOf(b.kind)),
    obstacle
  };
}

function settingsOf(entry: Entry, palette: Palette): FieldDifference[] {
  const defaults = palette.get(entry.type)?.defaults ?? {};
  return Object.entries(entry).flatMap(([field, after]) =>
    IN_PICTURE.has(field) || sameJson(after, defaults[field]) ? [] : [{ field, after }]
  );
}

/** Shows long values as line diffs, so that users can read all the code that they accept. */
function inFull(field: FieldDifference): FieldDifference {
  const isLong = JSON.stringify(field.after ?? '').length > SHORT_VALUE;
  if (field.lines || !(isLong || textOf(field.after).includes('\n'))) return field;
  const lines = lineDifference(asText(field.before), asText(field.after));
  return { ...field, lines: lines.filter(([sign]) => sign !== '-' || 'before' in field) };
}

function asText(value: Json = ''): string {
  return typeof value === 'string' ? value : JSON.stringify(value, null, 1);
}
