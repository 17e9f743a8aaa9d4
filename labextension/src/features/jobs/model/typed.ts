/** Values that a person types for parameters whose type the notebook does not say. */

import { isObject, type Json, type JsonObject } from '../../../model/entry.js';
import type { Parameter } from './check.js';

/** Python's words; a text is true there, also the text "False". */
const WORDS: Readonly<Record<string, Json>> = { True: true, False: false, None: null };

/** Numbers that Python takes and JSON does not: `.5`, `5.`. */
const SHORT_NUMBER = /^-?(\d+\.|\.\d+)(e[+-]?\d+)?$/iu;

/** What a typed text means, as on the command line: a word of Python, JSON, or the text itself. */
export function readText(text: string): Json {
  if (Object.hasOwn(WORDS, text)) return WORDS[text] ?? null;
  if (SHORT_NUMBER.test(text)) return Number(text);
  try {
    return JSON.parse(text) as Json;
  } catch {
    return text;
  }
}

/**
 * The job with the texts read that were typed for parameters of any type.
 *
 * @param before The job before it was changed: a text that it has is one.
 */
export function withTypedValues(
  plan: JsonObject,
  before: JsonObject,
  parameters: readonly Parameter[]
): JsonObject {
  const values = plan['parameters'];
  if (!isObject(values)) return plan;
  const old = isObject(before['parameters']) ? before['parameters'] : {};
  const typed = new Set(parameters.filter(({ kind }) => kind !== '').map(({ name }) => name));
  const read = Object.entries(values).map(([name, value]) => {
    const isNew = typeof value === 'string' && !typed.has(name) && value !== old[name];
    return [name, isNew ? readText(value) : value] as const;
  });
  return { ...plan, parameters: Object.fromEntries(read) };
}
