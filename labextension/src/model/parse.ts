/** Parses and validates the text of a flow file. */

import { isObject, type Entry, type Json } from './entry.js';
import { foreignFormat } from './foreignFormats.js';
import { reasonOf } from './reason.js';

export class FlowSyntaxError extends Error {
  override readonly name = 'FlowSyntaxError';
}

/**
 * The entries of a flow file: the array of flows.json, or the object `{"flows": [...]}` of
 * Node-RED's admin API. An empty text is an empty flow.
 */
export function parseEntries(text: string): Entry[] {
  if (!text.trim()) return [];
  let data: unknown;
  try {
    data = JSON.parse(text.replace(/^\uFEFF/, '')); // strip the byte order mark
  } catch (error) {
    const reason = reasonOf(error);
    throw new FlowSyntaxError(
      `Invalid JSON: ${reason}. Fix the file, or export the flow again from the editor.`
    );
  }
  if (isObject(data) && Array.isArray(data['flows'])) data = data['flows'];
  return checkEntries(data);
}

/** Returns the data as entries when each is an object with a distinct id and a type. */
export function checkEntries(data: unknown): Entry[] {
  if (!Array.isArray(data)) {
    const [seen, action] = foreignFormat(data) ?? [
      `a JSON ${jsonName(data)}`,
      "Flow files use Node-RED's export format: [{...}, {...}]."
    ];
    throw new FlowSyntaxError(`Got ${seen}; expected an array of node objects. ${action}`);
  }
  const seen = new Set<string>();
  return data.map((entry: unknown, index) => {
    if (!isObject(entry)) {
      throw new FlowSyntaxError(
        `Entry ${index} is a JSON ${jsonName(entry)}; expected an object with id and type. ` +
          'Remove it from the array.'
      );
    }
    for (const key of ['id', 'type']) {
      if (typeof entry[key] !== 'string' || entry[key] === '') {
        throw new FlowSyntaxError(
          `Entry ${index} has ${key} = ${key in entry ? JSON.stringify(entry[key]) : 'nothing'}; ` +
            `expected a string. Set the entry's "${key}".`
        );
      }
    }
    const id = String(entry['id']);
    if (seen.has(id)) {
      throw new FlowSyntaxError(
        `Entry ${index} has the duplicate ID "${id}". Give each entry a unique ID.`
      );
    }
    seen.add(id);
    return { ...(entry as Record<string, Json>), id, type: String(entry['type']) };
  });
}

function jsonName(value: unknown): string {
  if (value === null) return 'null';
  return Array.isArray(value) ? 'array' : typeof value;
}
