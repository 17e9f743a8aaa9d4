/** Reads, edits and validates `vgd.placement` (`vgd_kernel/toolkit/distribution/placement.py`). */

import { isObject, typedText, type Json, type JsonObject } from '../../../model/entry.js';
import type { FieldErrors } from '../../../model/validate.js';

export const MAX_REPLICAS = 1000;

/** The long forms of the offline behaviors, which stored flows may contain. */
export const WHEN_ALONE: Readonly<Record<string, string>> = {
  here: 'run here, always',
  once: 'run once, wait for the lease',
  anywhere: 'run wherever there is room'
};

/** The labels of the offline behaviors. */
export const OFFLINE_BEHAVIORS = [
  ['', 'Automatic'],
  ['here', 'Run offline'],
  ['once', 'Single instance'],
  ['anywhere', 'Run on any available worker']
] as const;

/** Returns the placement in an entry's `vgd` field; empty if it is not an object. */
export function placementIn(vgd: Json | undefined): JsonObject {
  const placement = isObject(vgd) ? vgd['placement'] : null;
  return isObject(placement) ? placement : {};
}

/** Returns `vgd` with a new placement, or undefined if that leaves it empty. */
export function withPlacement(vgd: Json | undefined, placement: JsonObject): Json | undefined {
  const fields = Object.entries(isObject(vgd) ? vgd : {}).filter(([key]) => key !== 'placement');
  if (Object.keys(placement).length > 0) fields.push(['placement', placement]);
  return fields.length > 0 ? Object.fromEntries(fields) : undefined;
}

/** Applies changes to a placement. Empty fields are removed, so that they are inherited. */
export function replaced(placement: JsonObject, change: JsonObject): JsonObject {
  const fields = Object.entries({ ...placement, ...change }).filter(
    ([, value]) => value !== '' && !(isObject(value) && Object.keys(value).length === 0)
  );
  return Object.fromEntries(fields);
}

/** Converts input to a number once it is complete ("0." stays a string while "0.5" is typed). */
export function amountOf(text: string): number | string {
  return text !== '' && String(Number(text)) === text ? Number(text) : text;
}

/** Returns the validation errors by field, as the server would. */
export function checkPlacement(placement: JsonObject): FieldErrors {
  const { resources, replicas } = placement;
  const errors = new Map<string, string>();
  for (const [name, amount] of Object.entries(isObject(resources) ? resources : {})) {
    if (amount === '' || !(Number(amount) >= 0)) {
      errors.set(
        'resources',
        `${name} must be a number, 0 or greater, but is “${typedText(amount)}”.`
      );
    }
  }
  const count = Number(replicas ?? 1);
  if (!Number.isInteger(count) || count < 1 || count > MAX_REPLICAS) {
    errors.set('replicas', `Enter an integer from 1 to ${MAX_REPLICAS}.`);
  }
  return errors;
}
