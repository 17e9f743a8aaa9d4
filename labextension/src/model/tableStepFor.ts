/** Finds the table step that a user probably meant by a message node of the same name. */

import type { NodeType, Palette } from './palette.js';
import { ranked } from './ranking.js';
import { mainPayload } from './tableTypes.js';

/** The step that a search for this type's name finds first after a table, if it is another one. */
export function tableStepFor(type: NodeType, palette: Palette): NodeType | undefined {
  if (type.previews || mainPayload(type, 'gives') === 'table') return undefined;
  const [best, second] = ranked(palette, type.label, true);
  if (second !== type) return undefined; // no step has the name, or it is a word for many steps
  const isStep = mainPayload(best, 'accepts') === 'table' && mainPayload(best, 'gives') === 'table';
  return isStep ? best : undefined;
}
