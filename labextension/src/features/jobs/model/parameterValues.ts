/** Parses the values entered for job parameters that have no declared type. */

import { isObject, type Json, type JsonObject } from '../../../model/entry.js';
import { parseExact } from '../../../model/exactJson.js';
import type { Parameter } from './check.js';

/** Python literals. As a string, even "False" would be truthy. */
const WORDS: Readonly<Record<string, Json>> = { True: true, False: false, None: null };

/** Numbers that are valid in Python but not in JSON: `.5`, `5.`. */
const SHORT_NUMBER = /^-?(\d+\.|\.\d+)(e[+-]?\d+)?$/iu;

/** Parses input as on the command line: a Python literal, JSON, or else a string. */
export function readText(text: string): Json {
  if (Object.hasOwn(WORDS, text)) return WORDS[text] ?? null;
  if (SHORT_NUMBER.test(text)) return Number(text);
  try {
    return parseExact(text) as Json;
  } catch {
    return text;
  }
}

/**
 * Returns the job with the input for untyped parameters parsed.
 *
 * @param before The job before editing. Its unchanged strings stay strings.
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
