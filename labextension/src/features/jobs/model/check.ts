/** What the server says of a job that is not kept yet. */

import {
  isObject,
  numberOf,
  objectsOf,
  textOf,
  type Json,
  type JsonObject
} from '../../../model/entry.js';
import type { Findings } from '../../../model/validate.js';

/** A parameter of a notebook or a flow. */
export interface Parameter {
  readonly name: string;
  /** `bool`, `int`, `float`, `str`, `list`, `dict`, or empty: anything. */
  readonly kind: string;
  readonly initial: Json;
  /** What it is for; may be empty. */
  readonly help: string;
}

export interface Checked {
  /** What a job has that does not say it. */
  readonly defaults: JsonObject;
  readonly findings: Findings;
  /** What may be a slip, and is taken all the same. */
  readonly warnings: readonly string[];
  /** When it runs, in words; empty while that cannot be said. */
  readonly when: string;
  /** Its next times, in seconds since the epoch. */
  readonly next: readonly number[];
}

export function parseChecked(data: unknown): Checked {
  const found = isObject(data) ? data : {};
  return {
    defaults: (isObject(found['defaults']) ? found['defaults'] : {}) as JsonObject,
    findings: findingsOf(found['problems']),
    warnings: Array.isArray(found['warnings']) ? found['warnings'].map(textOf) : [],
    when: textOf(found['when']),
    next: Array.isArray(found['next']) ? found['next'].map(numberOf) : []
  };
}

/** The parameters of a notebook or a flow; none where it takes any. */
export function parseParameters(data: unknown): Parameter[] {
  return objectsOf(isObject(data) ? data['parameters'] : null).map(item => ({
    name: textOf(item['name']),
    kind: textOf(item['kind']),
    initial: (item['default'] ?? null) as Json,
    help: textOf(item['help'])
  }));
}

/** The problems of an answer, by field. */
export function findingsOf(problems: unknown): Findings {
  return new Map(objectsOf(problems).map(item => [textOf(item['field']), textOf(item['text'])]));
}
