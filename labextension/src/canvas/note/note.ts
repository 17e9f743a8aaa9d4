/** Reads and writes the size and color of a comment node, which are stored under `vgd.note`. */

import { isObject, textOf, type Entry, type Json } from '../../model/entry.js';
import type { Size } from '../../model/geometry.js';
import { nodeWidth } from '../size.js';

export const NOTE_COLORS = ['yellow', 'green', 'blue', 'pink', 'purple', 'grey'] as const;
export type NoteColor = (typeof NOTE_COLORS)[number];

export const MIN_SIZE: Size = { width: 120, height: 40 };
const WITH_TEXT: Size = { width: 240, height: 140 };

function own(entry: Entry): Record<string, Json> {
  const vgd = entry['vgd'];
  return isObject(vgd) && isObject(vgd['note']) ? vgd['note'] : {};
}

/** The size set by the user, or else a default for its title or text. */
export function noteSize(entry: Entry): Size {
  const { w, h } = own(entry);
  if (typeof w === 'number' && typeof h === 'number') return { width: w, height: h };
  if (textOf(entry['info']).trim()) return WITH_TEXT;
  return { width: nodeWidth(textOf(entry['name']) || 'comment'), height: MIN_SIZE.height };
}

export function noteColor(entry: Entry): NoteColor {
  return NOTE_COLORS.find(color => color === own(entry)['color']) ?? 'yellow';
}

/** The field update for a new size or color, preserving the rest of `vgd`. */
export function noteFields(
  entry: Entry,
  change: { readonly w?: number; readonly h?: number; readonly color?: NoteColor }
): Record<string, Json> {
  const vgd = isObject(entry['vgd']) ? (entry['vgd'] as Record<string, Json>) : {};
  return { vgd: { ...vgd, note: { ...own(entry), ...change } } };
}
