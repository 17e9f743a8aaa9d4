/** Converts between cron expressions and the values of the schedule pickers. */

export type Frequency = 'daily' | 'weekly' | 'monthly' | 'cron';

export interface Recurrence {
  readonly frequency: Frequency;
  /** `HH:MM`; empty while it is incomplete. */
  readonly time: string;
  /** Cron's numbers, with 0 for Sunday. */
  readonly weekdays: readonly number[];
  /** Day of the month, or `L` for the last one. */
  readonly day: string;
}

const NAMES = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'];
const DEFAULTS = { time: '08:00', weekdays: [1, 2, 3, 4, 5], day: '1' } as const;
const SHORTHANDS = new Map([
  ['@daily', '0 0 * * *'],
  ['@weekly', '0 0 * * 0'],
  ['@monthly', '0 0 1 * *']
]);

/** The picker that shows an expression exactly; `cron` if there is none. */
export function recurrenceOf(cron: string): Recurrence {
  const fields = (SHORTHANDS.get(cron.trim()) ?? cron).trim().split(/\s+/);
  const [minute = '', hour = '', day = '', month = '', weekday = ''] = fields;
  const other: Recurrence = { ...DEFAULTS, frequency: 'cron' };
  if (fields.length !== 5 || month !== '*' || !isWithin(minute, 0, 59) || !isWithin(hour, 0, 23))
    return other;
  const timed = { ...DEFAULTS, time: `${hour.padStart(2, '0')}:${minute.padStart(2, '0')}` };
  if (weekday === '*') {
    if (day === '*') return { ...timed, frequency: 'daily' };
    if (day === 'L') return { ...timed, frequency: 'monthly', day };
    return isWithin(day, 1, 31) ? { ...timed, frequency: 'monthly', day: `${Number(day)}` } : other;
  }
  const weekdays = day === '*' ? weekdaysOf(weekday) : null;
  return weekdays ? { ...timed, frequency: 'weekly', weekdays } : other;
}

/** The expression for a picker's values; empty while the time or the weekdays are missing. */
export function cronOf({ frequency, time, weekdays, day }: Recurrence): string {
  if (time === '' || (frequency === 'weekly' && weekdays.length === 0)) return '';
  const [hour, minute] = time.split(':').map(Number);
  const days = weekdays.toSorted().join().replace('1,2,3,4,5', '1-5');
  const rest = { daily: '* * *', cron: '* * *', weekly: `* * ${days}`, monthly: `${day} * *` };
  return `${minute} ${hour} ${rest[frequency]}`;
}

function isWithin(text: string, min: number, max: number): boolean {
  return /^\d\d?$/.test(text) && Number(text) >= min && Number(text) <= max;
}

function weekdaysOf(field: string): number[] | null {
  const days = new Set<number>();
  for (const part of field.toUpperCase().split(',')) {
    const ends = part.split('-').map(end => (/^[0-7]$/.test(end) ? +end : NAMES.indexOf(end)));
    const [first = -1, last = first] = ends;
    if (ends.length > 2 || first < 0 || last < first) return null;
    for (let day = first; day <= last; day += 1) days.add(day % 7);
  }
  return [...days].sort();
}
