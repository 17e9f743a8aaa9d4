/** Tests whether a job has due times to backfill (`features/jobs/backfill.py`). */

import { textOf, type JsonObject } from '../../../model/entry.js';
import { fieldAt } from './plan.js';

/** Whether a job has due times. */
export function hasSchedule(plan: JsonObject): boolean {
  return ['cron', 'interval', 'once'].includes(textOf(fieldAt(plan, 'trigger.kind')));
}
