/** Formats counts, latencies, sizes and shares. Null is an unknown value. */

import { durationText } from './time.js';

export const UNKNOWN = '–';

/** "0.25", "12", "4,800", "1.2M". */
export function countText(value: number | null): string {
  if (value === null) return UNKNOWN;
  const notation = value >= 100_000 ? 'compact' : 'standard';
  const digits = value < 10 ? 2 : value < 100_000 ? 0 : 1;
  return value.toLocaleString('en', { notation, maximumFractionDigits: digits });
}

export function latencyText(seconds: number | null): string {
  return seconds === null ? UNKNOWN : durationText(seconds);
}

export function bytesText(bytes: number | null): string {
  if (bytes === null) return UNKNOWN;
  return bytes >= 1e9 ? `${(bytes / 1e9).toFixed(1)} GB` : `${Math.round(bytes / 1e6)} MB`;
}

/** Rounds down, so 99.996 % is not shown as 100 %. A tiny share is not shown as 0. */
export function shareText(share: number | null, digits = 0): string {
  if (share === null) return UNKNOWN;
  const percent = Math.floor(share * 10 ** (digits + 2) + 1e-9) / 10 ** digits;
  return percent === 0 && share > 0 ? `< ${1 / 10 ** digits} %` : `${percent} %`;
}
