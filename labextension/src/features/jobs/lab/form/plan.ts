/** The React context through which the job form's fields read and edit the job. */

import { createContext, useContext } from 'react';
import { typedText, type Json, type JsonObject } from '../../../../model/entry.js';
import type { Parameter } from '../../model/check.js';
import { fieldAt } from '../../model/plan.js';
import type { FieldErrors } from '../../../../model/validate.js';

export interface JobFormState {
  readonly plan: JsonObject;
  /** The parameters that the file declares. */
  readonly parameters: readonly Parameter[];
  /** Possible mistakes that do not prevent saving. */
  readonly warnings: readonly string[];
  /** The server's validation errors, by field path. */
  readonly findings: FieldErrors;
  readonly set: (path: string, value: Json | undefined) => void;
}

export const PlanContext = createContext<JobFormState | null>(null);

export function usePlan(): JobFormState {
  const formState = useContext(PlanContext);
  if (!formState) throw new Error('usePlan was called outside JobForm; render it inside.');
  return formState;
}

/** Returns one field's props for a form row (`canvas/form/rows`). */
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
