/** How a new revision takes over (`openapi.yaml`: RolloutPlan, Rollout). */

import { isObject, numberOf, objectsOf, textOf, type JsonObject } from '../../../model/entry.js';

/** What each strategy is called, what it does, and for how many minutes it judges by default. */
export const STRATEGIES = {
  'at-once': ['At once', 'The new revision replaces the running one.', 0],
  judged: [
    'In place, judged',
    'It replaces the running one and is compared with the time before. If it is worse, it is rolled back.',
    2
  ],
  canary: [
    'Canary',
    'It gets 10, 25, then 50 % of the messages beside the running one, and takes over unless it is worse.',
    5
  ],
  ab: ['A/B test', 'Each gets half of the messages until the fitness nodes name a winner.', 60]
} as const;
export type Strategy = keyof typeof STRATEGIES;

/** As typed into a form; empty texts mean the defaults. */
export interface RolloutDraft {
  readonly strategy: Strategy;
  readonly minutes: string;
  readonly key: string;
}

export const AT_ONCE: RolloutDraft = { strategy: 'at-once', minutes: '', key: '' };

const MOST_MINUTES = 43_200;

export function splits(strategy: Strategy): boolean {
  return strategy === 'canary' || strategy === 'ab';
}

/** What is wrong with the duration; nothing else can be. */
export function checkRollout({ strategy, minutes }: RolloutDraft): string | undefined {
  const fits = minutes === '' || (Number(minutes) > 0 && Number(minutes) <= MOST_MINUTES);
  return strategy === 'at-once' || fits ? undefined : `Expected up to ${MOST_MINUTES} minutes.`;
}

export function planOf({ strategy, minutes, key }: RolloutDraft): JsonObject {
  return {
    strategy,
    ...(strategy !== 'at-once' && minutes ? { duration_s: Number(minutes) * 60 } : {}),
    ...(splits(strategy) && key.trim() ? { key: key.trim() } : {})
  };
}

/** A rollout in progress. */
export interface Rollout {
  /** Share of its time that is over, from 0 to 1. */
  readonly progress: number;
  readonly text: string;
  /** Why the flow is not split, or what splitting costs. */
  readonly note: string;
  /** What each fitness function says. */
  readonly checks: readonly string[];
}

export function parseRollout(data: unknown): Rollout | null {
  if (!isObject(data)) return null;
  return {
    progress: numberOf(data['progress']),
    text: textOf(data['text']),
    note: textOf(data['note']),
    checks: objectsOf(data['checks']).map(it => `${textOf(it['text'])} (${textOf(it['verdict'])})`)
  };
}

/** The rollout in progress and how the last one ended; nothing of what has no rollouts. */
export function rolloutOf(data: Readonly<Record<string, unknown>>): {
  rollout?: Rollout | null;
  verdict?: string;
} {
  if (!('rollout' in data)) return {};
  return { rollout: parseRollout(data['rollout']), verdict: textOf(data['verdict']) };
}
