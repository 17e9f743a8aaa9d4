/** Reads a refusal that asks for the user's consent; see `features/deployments/consents.py`. */

import { isObject, textOf } from './entry.js';

export interface ConsentRequest {
  /** What the change would do. */
  readonly text: string;
  /** The values for the `confirm` of the repeated request. */
  readonly consents: readonly string[];
}

/** Returns undefined if the error has another cause. */
export function consentRequest(error: unknown): ConsentRequest | undefined {
  const problems = error instanceof Error && 'problems' in error ? error.problems : null;
  const harms = Array.isArray(problems)
    ? problems.filter(isObject).filter(it => it['consent'])
    : [];
  if (harms.length === 0) return undefined;
  return {
    text: harms.map(harm => textOf(harm['text'])).join(' '),
    consents: harms.map(harm => textOf(harm['consent']))
  };
}
