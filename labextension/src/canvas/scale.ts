/** Chart scales and axis ticks for numbers, dates and categories. */

export interface Scale {
  place(value: number | string): number;
  /** Distance between two neighbors, for the width of bars. */
  readonly step: number;
  readonly low: number;
  readonly high: number;
  readonly names: readonly string[] | null;
  readonly dates: boolean;
}

export interface Tick {
  readonly at: number;
  readonly label: string;
}

/** More points than this are indistinguishable at this size. */
const POINTS_DRAWN = 600;

/** Width of a character of a label, in pixels: names must not run into each other. */
const CHARACTER = 6.6;

const HOUR_MS = 3_600_000;

const DATE = /^\d{4}-\d\d(-\d\d)?([T ]|$)/;

export function scaleOf(
  values: readonly (number | string)[],
  [from, to]: readonly [number, number],
  banded: boolean
): Scale {
  const texts = values.filter(value => typeof value === 'string');
  const dates = texts.length > 0 && texts.every(text => DATE.test(text));
  const names = texts.length > 0 && !dates ? [...new Set(values.map(String))] : null;
  if (names) return nameScale(names, from, to);
  const numbers = values
    .map(value => (typeof value === 'number' ? value : Date.parse(value)))
    .filter(Number.isFinite);
  const distinct = new Set(numbers).size;
  let low = numbers.reduce((a, b) => Math.min(a, b), Infinity);
  let high = numbers.reduce((a, b) => Math.max(a, b), -Infinity);
  if (!Number.isFinite(low)) [low, high] = [0, 1];
  const margin = banded && distinct > 1 ? (high - low) / (distinct - 1) / 2 : 0;
  // pad a single value, by an hour for a date
  const alone = dates ? HOUR_MS : Math.abs(low) / 2 || 0.5;
  const room = margin || (low === high ? alone : 0);
  low -= room;
  high += room;
  if (low === high) high = low + 1;
  return {
    place: value => {
      const number = typeof value === 'number' ? value : Date.parse(value);
      return from + ((number - low) / (high - low)) * (to - from);
    },
    step: Math.abs(to - from) / Math.max(1, distinct),
    low,
    high,
    names: null,
    dates
  };
}

function nameScale(names: readonly string[], from: number, to: number): Scale {
  const step = (to - from) / names.length;
  const places = new Map(names.map((name, index) => [name, from + (index + 0.5) * step]));
  return {
    place: value => places.get(String(value)) ?? Number.NaN,
    step: Math.abs(step),
    low: 0,
    high: names.length,
    names,
    dates: false
  };
}

export function axis(scale: Scale, count: number): Tick[] {
  if (scale.names) {
    const every = Math.ceil(scale.names.length / (count + 2));
    const width = scale.names.some(name => /\p{Lu}{3}/u.test(name)) ? 1.3 * CHARACTER : CHARACTER;
    const room = Math.min(12, Math.max(2, Math.floor((scale.step * every) / width)));
    const end = room > 5 ? '…' : '.'; // an ellipsis is as wide as two letters
    const cut = (name: string): string =>
      name.length > room ? name.slice(0, room - 1) + end : name;
    return scale.names
      .filter((_, index) => index % every === 0)
      .map(name => ({ at: scale.place(name), label: cut(name) }));
  }
  const span = scale.high - scale.low;
  if (scale.dates) {
    const values = Array.from({ length: count }, (_, index) =>
      labeledTime(scale.low + (span * (index + 0.5)) / count, span)
    );
    return [...new Set(values)]
      .filter(value => value >= scale.low)
      .map(value => ({ at: scale.place(value), label: dateLabel(value, span) }));
  }
  const rough = span / count;
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].map(factor => factor * power).find(size => size >= rough) ?? rough;
  const ticks: Tick[] = [];
  for (let value = Math.ceil(scale.low / step) * step; value <= scale.high; value += step) {
    ticks.push({ at: scale.place(value), label: numberLabel(value) });
  }
  return ticks;
}

const DAY_MS = 86_400_000;

/** Rounds down to the labeled day or month, so that the label is below that day's bar. */
function labeledTime(value: number, span: number): number {
  if (span < 2 * DAY_MS) return value;
  const day = Math.floor(value / DAY_MS) * DAY_MS;
  return span < 300 * DAY_MS ? day : new Date(day).setUTCDate(1);
}

function dateLabel(value: number, span: number): string {
  const text = new Date(value).toISOString();
  if (span < 2 * DAY_MS) return text.slice(11, 16);
  if (span < 300 * DAY_MS) return text.slice(5, 10);
  return text.slice(0, 7);
}

function numberLabel(value: number): string {
  const size = Math.abs(value);
  if (size >= 1e12) return Number(value.toPrecision(3)).toExponential().replace('+', '');
  if (size >= 1e9) return `${Number((value / 1e9).toPrecision(3))}G`;
  if (size >= 1e6) return `${Number((value / 1e6).toPrecision(3))}M`;
  if (size >= 1e4) return `${Number((value / 1e3).toPrecision(3))}k`;
  return String(Number(value.toPrecision(4)));
}

/** Every n-th point, so that long series stay quick to draw. */
export function thinned<T>(points: readonly T[]): readonly T[] {
  const every = Math.ceil(points.length / POINTS_DRAWN);
  return every <= 1 ? points : points.filter((_, index) => index % every === 0);
}
