/**
 * Defines the rollout strategies, validates the rollout form and converts it to a plan, and formats
 * a rollout's checks (`openapi.yaml`: RolloutPlan, Rollout).
 */

import type * as Rest from '../../../generated/rest.js';
import type { JsonObject } from '../../../model/entry.js';

/** Each strategy's label, description and default evaluation time in minutes. */
export const STRATEGIES = {
  'at-once': ['Immediate', 'The new revision replaces the running one.', 0],
  judged: [
    'In place, with automatic rollback',
    'The new revision replaces the running one and is rolled back if it performs worse.',
    2
  ],
  canary: [
    'Canary',
    'The new revision receives 10%, 25%, then 50% of the messages, and is promoted unless it performs worse.',
    5
  ],
  ab: [
    'A/B test',
    'Each revision receives half of the messages until the fitness nodes determine a winner.',
    60
  ],
  waves: ['Waves', 'Updates 1%, 10%, 50%, then all devices, and rolls back if one fails.', 0.67]
} as const;
export type Strategy = keyof typeof STRATEGIES;

/** What every rollout compares besides errors, with the label that accepts a change in it. */
export const ASPECTS = [
  ['status', 'Accept different HTTP statuses'],
  ['outputs', 'Accept different outputs'],
  ['latency', 'Accept higher latency']
] as const;
export type Aspect = (typeof ASPECTS)[number][0];

/** The form's values; an empty string means the default. */
export interface RolloutDraft {
  readonly strategy: Strategy;
  readonly minutes: string;
  readonly key: string;
  readonly accept: readonly Aspect[];
}

export const AT_ONCE: RolloutDraft = { strategy: 'at-once', minutes: '', key: '', accept: [] };

const MAX_MINUTES = 43_200;

/** The strategies for a device group or for an ordinary deployment, the default first. */
export function strategiesFor(isGroup: boolean): readonly [Strategy, ...Strategy[]] {
  return isGroup ? ['waves', 'at-once'] : ['at-once', 'judged', 'canary', 'ab'];
}

export function splits(strategy: Strategy): boolean {
  return strategy === 'canary' || strategy === 'ab';
}

/** Returns an error if the duration is invalid; no other field can be. */
export function checkRollout({ strategy, minutes }: RolloutDraft): string | undefined {
  const fits = minutes === '' || (Number(minutes) > 0 && Number(minutes) <= MAX_MINUTES);
  return strategy === 'at-once' || fits
    ? undefined
    : `Enter a duration of up to ${MAX_MINUTES} minutes.`;
}

export function planOf({ strategy, minutes, key, accept }: RolloutDraft): JsonObject {
  return {
    strategy,
    ...(strategy !== 'at-once' && minutes ? { duration_s: Number(minutes) * 60 } : {}),
    ...(splits(strategy) && key.trim() ? { key: key.trim() } : {}),
    ...(strategy !== 'at-once' && accept.length ? { accept: [...accept] } : {})
  };
}

/** The result of each fitness check, and the rollout's note. */
export function rolloutDetails({ checks, note }: Rest.Rollout): string[] {
  return [...checks.map(({ text, verdict }) => `${text} (${verdict})`), note].filter(Boolean);
}
