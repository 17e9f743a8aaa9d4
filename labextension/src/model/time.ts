/**
 * Formats timestamps (milliseconds since the epoch) and durations for display. Times are in the
 * browser's zone, unless another is passed.
 */

const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;

/** "5 min ago", later the time on the same day, else the date with it. */
export function momentText(created: number, timeZone?: string): string {
  const age = Date.now() - created;
  if (age < MINUTE) return 'just now';
  if (age < 60 * MINUTE) return `${Math.floor(age / MINUTE)} min ago`;
  return isThis('day', created, timeZone)
    ? timeText(created, timeZone)
    : dayText(created, timeZone);
}

/** "in 5 min", later the time on the same day, "Fri 06:00" in the next days, else the date. */
export function comingText(due: number, timeZone?: string): string {
  const left = due - Date.now();
  if (left < MINUTE) return 'in a moment';
  if (left < 60 * MINUTE) return `in ${Math.floor(left / MINUTE)} min`;
  if (left > 6 * DAY) return dayText(due, timeZone);
  if (isThis('day', due, timeZone)) return timeText(due, timeZone);
  return `${new Date(due).toLocaleDateString([], { weekday: 'short', timeZone })} ${timeText(due, timeZone)}`;
}

/** "24 Dec 06:00", with the year unless it is this one. */
export function dayText(moment: number, timeZone?: string): string {
  const year = isThis('year', moment, timeZone) ? undefined : 'numeric';
  const day = new Date(moment).toLocaleDateString([], {
    day: 'numeric',
    month: 'short',
    year,
    timeZone
  });
  return `${day} ${timeText(moment, timeZone)}`;
}

function isThis(period: 'day' | 'year', moment: number, timeZone?: string): boolean {
  const format = new Intl.DateTimeFormat('en', {
    timeZone,
    ...(period === 'year' && { year: 'numeric' })
  });
  return format.format(moment) === format.format(Date.now());
}

/** "Thu, 24 Dec, 06:00". */
export function momentOfDay(moment: number, timeZone?: string): string {
  const date = new Date(moment);
  const day = date.toLocaleDateString([], {
    weekday: 'short',
    day: 'numeric',
    month: 'short',
    timeZone
  });
  return `${day}, ${timeText(moment, timeZone)}`;
}

/** The time of day, on the 24-hour clock that schedules and reports use. */
export function timeText(moment: number, timeZone?: string): string {
  return new Date(moment).toLocaleTimeString([], {
    timeStyle: 'short',
    hourCycle: 'h23',
    timeZone
  });
}

/** Formats a duration in the units that fit: "8 µs", "4.2 ms", "1.5 s", "2 min 5 s", "3 h". */
export function durationText(seconds: number): string {
  if (seconds <= 0) return '0 s';
  const microseconds = Math.round(seconds * 1e6);
  if (microseconds < 1) return '<1 µs';
  if (microseconds < 1000) return `${microseconds} µs`;
  const milliseconds = microseconds / 1000;
  if (milliseconds < 10) return `${milliseconds.toFixed(1)} ms`;
  if (Math.round(milliseconds) < 1000) return `${Math.round(milliseconds)} ms`;
  if (seconds < 10) return `${seconds.toFixed(1)} s`;
  const whole = Math.round(seconds);
  if (whole < 60) return `${whole} s`;
  const minutes = Math.floor(whole / 60);
  if (minutes < 60) return [`${minutes} min`, rest(whole % 60, 's')].join('');
  return [`${Math.floor(minutes / 60)} h`, rest(minutes % 60, 'min')].join('');
}

function rest(count: number, unit: string): string {
  return count > 0 ? ` ${count} ${unit}` : '';
}
