/** How revisions did, and what a promotion changes (`openapi.yaml`: History, previewPromotion). */

import { ownerOf } from '../../../model/spaces.js';
import {
  fieldsOf,
  isObject,
  numberOf,
  numberOrNull,
  objectsOf,
  textOf,
  textsOf
} from '../../../model/entry.js';
import { parseRollout, type Rollout } from './rollout.js';

/** What the list of deployments says of one's rollout and fitness. */
export interface Standing {
  readonly rollout: Rollout | null;
  /** Why it is unhealthy; empty: it is not known to be. */
  readonly ailment: string;
}

export function parseStandings(data: unknown): ReadonlyMap<string, Standing> {
  return new Map(
    objectsOf(fieldsOf(data)['deployments']).map(item => {
      const health = fieldsOf(item['health']);
      const ailment = health['state'] === 'unhealthy' ? textOf(health['text']) : '';
      return [textOf(item['name']), { rollout: parseRollout(item['rollout']), ailment }];
    })
  );
}

export interface Outcome {
  readonly number: number;
  readonly owner: string;
  /** In milliseconds since the epoch. */
  readonly created: number;
  readonly verdict: string;
  readonly failed: boolean;
  readonly text: string;
  readonly promotedFrom: string;
  readonly availability: number | null;
}

/** Newest first. */
export function parseOutcomes(data: unknown): Outcome[] {
  return objectsOf(fieldsOf(data)['revisions'])
    .map(item => ({
      number: numberOf(item['revision']),
      owner: ownerOf(item['owner']),
      created: numberOf(item['created']) * 1000,
      verdict: textOf(item['verdict']),
      failed: item['failed'] === true,
      text: textOf(item['text']),
      promotedFrom: textOf(item['promoted_from']),
      availability: numberOrNull(item['availability'])
    }))
    .toReversed();
}

export interface Promotion {
  readonly revision: number;
  readonly target: string;
  /** Of the stage's deployment; null before the first promotion. */
  readonly targetRevision: number | null;
  readonly changes: readonly string[];
  /** Names of values, each with `same`, `differs`, `only here` or `missing`. */
  readonly values: readonly (readonly [string, string])[];
  readonly secrets: readonly string[];
  readonly placement: string;
  readonly obstacles: readonly string[];
}

export function parsePromotion(data: unknown): Promotion {
  const item = fieldsOf(data);
  const pairs = (value: unknown): string[] =>
    Object.entries(fieldsOf(value)).flatMap(([key, part]) =>
      isObject(part) ? pairs(part) : [`${key} = ${JSON.stringify(part)}`]
    );
  return {
    revision: numberOf(item['revision']),
    target: textOf(item['target']),
    targetRevision: numberOrNull(item['target_revision']),
    changes: textsOf(item['changes']),
    values: Object.entries(fieldsOf(item['values'])).map(([name, how]) => [name, textOf(how)]),
    secrets: Object.entries(fieldsOf(item['secrets'])).map(
      ([place, names]) => `${textsOf(names).join(', ')} of ${place}`
    ),
    placement: pairs(fieldsOf(item['placement'])['target']).join(', '),
    obstacles: textsOf(item['obstacles'])
  };
}
