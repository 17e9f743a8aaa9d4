/** Groups a flow's problems by cause, so that one affecting several nodes counts once. */

import type { ProblemNote } from './frames.js';

export interface Cause {
  readonly severity: ProblemNote['severity'];
  /** The problem and its remedy, without the location. */
  readonly text: string;
  /** The affected nodes, each listed once. */
  readonly places: readonly { readonly node: string; readonly field: string }[];
}

/** Problem codes that one fix resolves for many nodes, such as installing a package. */
const SHARED = new Set(['unknown-type', 'missing-config']);

/** The causes of problems, errors first, else in their order. */
export function causesOf(problems: readonly ProblemNote[]): readonly Cause[] {
  const causes = new Map<string, Cause>();
  for (const { severity, node, field, text, finding = text, code = '' } of problems) {
    const key = JSON.stringify(SHARED.has(code) ? [code, finding] : [node, finding]);
    const known = causes.get(key);
    const places = known?.places ?? [];
    const isNew = places.every(place => place.node !== node);
    causes.set(key, {
      severity: known?.severity === 'error' ? 'error' : severity,
      text: finding,
      places: isNew ? [...places, { node, field }] : places
    });
  }
  const all = [...causes.values()];
  return [
    ...all.filter(({ severity }) => severity === 'error'),
    ...all.filter(({ severity }) => severity !== 'error')
  ];
}
