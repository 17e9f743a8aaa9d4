/**
 * Tests whether a job has due times to backfill, and formats them (`features/jobs/backfill.py`).
 */

import { textOf, type JsonObject } from '../../../model/entry.js';
import { fieldAt } from './plan.js';

/** Whether a job has due times. */
export function hasSchedule(plan: JsonObject): boolean {
  return ['cron', 'interval', 'once'].includes(textOf(fieldAt(plan, 'trigger.kind')));
}

/** Formats a due time in the job's time zone: `2026-03-29 06:00`. */
export function dueText(dueTime: string): string {
  return dueTime.slice(0, 19).replace('T', ' ').replace(/:00$/, '');
}
