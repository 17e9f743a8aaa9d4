/** Converts the spans of a message's trace to the rows of a waterfall chart. */

import { isObject, numberOf, objectsOf, textOf, type Json } from './entry.js';

export interface Step {
  readonly id: string;
  readonly node: string;
  /** Where it ran; empty outside of a deployment. */
  readonly worker: string;
  /** The step is a transfer to another worker, not a node of the flow. */
  readonly isCrossing: boolean;
  /** Seconds since the start of the trace. */
  readonly startS: number;
  /** Null while the node is still running. */
  readonly durationS: number | null;
  /** Between the step before and this one: in a queue, on a wire, or held by that node. */
  readonly waitS: number;
  readonly error: string;
  /** The node's counters, such as tokens. */
  readonly counts: string;
}

type Span = Record<string, unknown>;

/**
 * Orders the steps depth-first. Machine clocks differ, so a step that seems to start before its
 * parent is moved to the parent's start, along with its descendants.
 */
export function traceSteps(answer: Json): Step[] {
  const spans = objectsOf(answer).sort((a, b) => numberOf(a['start']) - numberOf(b['start']));
  const ids = new Set(spans.map(span => span['id']));
  const steps: Step[] = [];
  const visit = (span: Span, zeroS: number, parent?: Step): void => {
    const ownS = numberOf(span['start']) - zeroS;
    const startS = Math.max(ownS, parent?.startS ?? 0);
    const counts = Object.entries(isObject(span['counts']) ? span['counts'] : {});
    const step: Step = {
      id: textOf(span['id']),
      node: textOf(span['node']),
      worker: textOf(span['worker']),
      isCrossing: span['type'] === 'wire out',
      startS,
      durationS: span['duration_s'] === null ? null : numberOf(span['duration_s']),
      waitS: parent ? Math.max(0, startS - endOf(parent)) : 0,
      error: textOf(span['error']),
      counts: counts
        .map(([name, n]) => `${name.replaceAll('_', ' ')}: ${numberOf(n).toLocaleString()}`)
        .join(', ')
    };
    steps.push(step);
    for (const child of spans) {
      if (child['parent'] === step.id) visit(child, zeroS + ownS - startS, step);
    }
  };
  const roots = spans.filter(span => !ids.has(span['parent']));
  for (const root of roots) visit(root, numberOf(roots[0]?.['start']));
  return steps;
}

/** Seconds since the start of the trace. */
export function endOf({ startS, durationS }: Step): number {
  return startS + (durationS ?? 0);
}
