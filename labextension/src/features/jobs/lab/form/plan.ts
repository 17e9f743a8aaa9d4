/** The job that a form writes, reached by its fields. */

import { createContext, useContext } from 'react';
import { typedText, type Json, type JsonObject } from '../../../../model/entry.js';
import type { Parameter } from '../../model/check.js';
import { fieldAt } from '../../model/plan.js';
import type { Findings } from '../../../../model/validate.js';

export interface Writing {
  readonly plan: JsonObject;
  /** What the file declares. */
  readonly parameters: readonly Parameter[];
  /** What may be a slip, and is taken all the same. */
  readonly warnings: readonly string[];
  /** What the server says of fields, by their path. */
  readonly findings: Findings;
  readonly set: (path: string, value: Json | undefined) => void;
}

export const PlanContext = createContext<Writing | null>(null);

export function usePlan(): Writing {
  const writing = useContext(PlanContext);
  if (!writing) throw new Error('usePlan was called outside JobForm; render it inside.');
  return writing;
}

/** What a row of a form (`canvas/form/rows`) needs of one field. */
export function useField(path: string): {
  readonly value: string;
  readonly finding: string | undefined;
  readonly testId: string;
} {
  const { plan, findings } = usePlan();
  return {
    value: typedText(fieldAt(plan, path)),
    finding: findings.get(path),
    testId: `job-${path}`
  };
}
