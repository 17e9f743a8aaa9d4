/** Detects whether a JSON file is a flow, mostly from its first characters. */

import type { Entry } from './entry.js';
import { FlowSyntaxError, parseEntries } from './parse.js';

/** The number of characters inspected. Tabs come first in a flow, then nodes. */
const HEAD = 65_536;

/** An array of objects, or the object that Node-RED's admin API answers. */
const BEGINNING = /^\uFEFF?\s*(\[\s*\{|\{\s*"(flows|rev)"\s*:)/;

const SIGNS = /"type"\s*:\s*"(tab|subflow)"|"wires"\s*:\s*\[/;

/** False for invalid JSON and other formats. Other files are rejected without being parsed. */
export function isFlowText(text: string): boolean {
  const head = text.slice(0, HEAD);
  if (!BEGINNING.test(head) || !SIGNS.test(head)) return false;
  try {
    return parseEntries(text).some(isOfFlow);
  } catch (error) {
    if (error instanceof FlowSyntaxError) return false;
    throw error;
  }
}

function isOfFlow(entry: Entry): boolean {
  if (entry.type === 'tab' || entry.type === 'subflow') return 'label' in entry || 'name' in entry;
  return typeof entry['z'] === 'string' && Array.isArray(entry['wires']);
}
