/** Formats counts, rates, durations and percentages compactly for the canvas. */

export function countText(count: number): string {
  if (count < 10_000) return String(count);
  return count < 1_000_000 ? `${Math.floor(count / 1000)}k` : `${(count / 1_000_000).toFixed(1)}M`;
}

/** Messages per second. */
export function rateText(rate: number): string {
  if (rate < 10) return `${rate.toFixed(1)}/s`;
  return `${countText(Math.round(rate))}/s`;
}

/** The rate of a whole flow, in which a message counts once for each node that handles it. */
export function stepsText(rate: number): string {
  return rateText(rate).replace('/s', ' steps/s');
}

export function percentText(share: number): string {
  return share < 0.01 ? '<1%' : `${Math.round(share * 100)}%`;
}

/** The animation level of a wire, from 0 to 4 by the order of magnitude of its rate. */
export function flowLevel(rate: number): 0 | 1 | 2 | 3 | 4 {
  if (rate < 2) return 0;
  if (rate < 10) return 1;
  if (rate < 100) return 2;
  return rate < 1000 ? 3 : 4;
}
