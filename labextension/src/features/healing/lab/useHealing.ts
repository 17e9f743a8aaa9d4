/** Reads the self-healing state that the Operations panel polls. */

import type * as Rest from '../../../generated/rest.js';
import { useOperations } from '../../monitoring/lab/api.js';

export const ROUTE = 'healing';

/** It is empty until the server has answered, and when the request has failed. */
export function healingOf(answer: unknown): Partial<Rest.Healing> {
  return answer ?? {};
}

export function useHealing(): Partial<Rest.Healing> {
  return healingOf(useOperations().answers[ROUTE]);
}
