/** Backfills: runs of a job for a past range (`services/schedule/backfill.py`). */

import { isObject, numberOf, objectsOf, textOf, type JsonObject } from '../../../model/entry.js';
import { fieldAt } from './plan.js';

export interface Backfill {
  readonly id: string;
  readonly state: string;
  readonly first: string;
  readonly last: string;
  readonly total: number;
  readonly done: number;
  /** Its runs by state: `3 succeeded, 1 failed`. */
  readonly counts: string;
}

/** What a backfill would do. */
export interface BackfillPlan {
  /** `action` is `run`, or why the time is skipped: `succeeded`, `pending`. */
  readonly times: readonly { readonly dueTime: string; readonly action: string }[];
  readonly warnings: readonly string[];
}

/** Whether a job has due times. */
export function hasSchedule(plan: JsonObject): boolean {
  return ['cron', 'interval', 'once'].includes(textOf(fieldAt(plan, 'trigger.kind')));
}

export function parseBackfills(data: unknown): Backfill[] {
  return objectsOf(isObject(data) ? data['backfills'] : null).map(item => ({
    id: textOf(item['id']),
    state: textOf(item['state']),
    first: textOf(item['first']),
    last: textOf(item['last']),
    total: numberOf(item['total']),
    done: numberOf(item['done']),
    counts: Object.entries(isObject(item['counts']) ? item['counts'] : {})
      .map(([state, count]) => `${numberOf(count)} ${state}`)
      .join(', ')
  }));
}

export function parseBackfillPlan(data: unknown): BackfillPlan {
  const { times, warnings } = isObject(data) ? data : { times: null, warnings: null };
  return {
    times: objectsOf(times).map(item => ({
      dueTime: textOf(item['due_time']),
      action: textOf(item['action'])
    })),
    warnings: Array.isArray(warnings) ? warnings.map(textOf) : []
  };
}

/** A due time as a clock in the job's zone shows it: `2026-03-29 06:00`. */
export function dueText(dueTime: string): string {
  return dueTime.slice(0, 19).replace('T', ' ').replace(/:00$/, '');
}
