/** Types for the server's validation of an unsaved job, and a parser for its field errors. */

import type * as Rest from '../../../generated/rest.js';
import { objectsOf, textOf } from '../../../model/entry.js';
import type { FieldErrors } from '../../../model/validate.js';

/** A parameter of a notebook or a flow. */
export type Parameter = NonNullable<Rest.Responses['getJobForm']['parameters']>[number];

export type Checked = Rest.Responses['checkJob'];

/** The problems of an answer, by field. */
export function findingsOf(problems: unknown): FieldErrors {
  return new Map(objectsOf(problems).map(item => [textOf(item['field']), textOf(item['text'])]));
}
