/** Date calculations for the job calendar: a month's weeks and the run counts per day. */

import type { Counts } from './jobs.js';

const WEEK = 7;
const QUARTER_HOUR = 15 * 60_000;

export interface Day {
  /** Midnight in the browser's zone; see `startOf` for other zones. */
  readonly date: Date;
  /** False for the leading and trailing days of adjacent months. */
  readonly inside: boolean;
  readonly counts: Counts;
}

/** The first day shown and the one after the last: whole weeks from Monday on. */
export function spanOf(month: Date): readonly [Date, Date] {
  const first = new Date(month.getFullYear(), month.getMonth(), 1);
  const last = new Date(month.getFullYear(), month.getMonth() + 1, 0);
  return [addDays(first, -weekday(first)), addDays(last, WEEK - weekday(last))];
}

/** The start of each day shown, and the end of the last one. */
export function boundsOf(month: Date): readonly Date[] {
  const [first, end] = spanOf(month);
  const bounds = [first];
  for (let date = first; date < end;) {
    date = addDays(date, 1);
    bounds.push(date);
  }
  return bounds;
}

/** The days of a month with their runs; none are known while `counts` is empty. */
export function daysOf(month: Date, counts: readonly Counts[]): readonly Day[] {
  return boundsOf(month)
    .slice(0, -1)
    .map((date, index) => ({
      date,
      inside: date.getMonth() === month.getMonth(),
      counts: counts[index] ?? new Map<string, number>()
    }));
}

/** The day that a moment has in a zone, as a `Day.date`. */
export function dayAt(moment: number, timeZone?: string): Date {
  return new Date(`${new Date(moment).toLocaleDateString('sv', { timeZone })}T00:00`);
}

/** When a day begins in a zone, in seconds. It is searched for, since clocks may skip midnight. */
export function startOf(date: Date, timeZone?: string): number {
  const inUtc = Date.UTC(date.getFullYear(), date.getMonth(), date.getDate()) / QUARTER_HOUR;
  let [before, inside] = [inUtc - 64, inUtc + 64];
  while (inside - before > 1) {
    const middle = (before + inside) / 2;
    if (dayAt(middle * QUARTER_HOUR, timeZone) < date) before = middle;
    else inside = middle;
  }
  return (inside * QUARTER_HOUR) / 1000;
}

/** Adds calendar days, regardless of daylight saving time. */
export function addDays(date: Date, count: number): Date {
  return new Date(date.getFullYear(), date.getMonth(), date.getDate() + count);
}

/** 0 on Monday. */
function weekday(date: Date): number {
  return (date.getDay() + WEEK - 1) % WEEK;
}
