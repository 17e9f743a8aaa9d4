/** Where a part of a flow is to run: `vgd.placement` (`vgd_kernel/model/distribution/placement.py`). */

import { isObject, typedText, type Json, type JsonObject } from '../../../model/entry.js';
import type { Findings } from '../../../model/validate.js';

export const MOST_REPLICAS = 1000;

/** What a part can do when nobody can be reached, in words. */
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

/** What the field `vgd` of an entry says of its place; what is no object says nothing. */
export function placementIn(vgd: Json | undefined): JsonObject {
  const placement = isObject(vgd) ? vgd['placement'] : null;
  return isObject(placement) ? placement : {};
}

/** The field `vgd` with another placement; undefined: nothing is left in it. */
export function withPlacement(vgd: Json | undefined, placement: JsonObject): Json | undefined {
  const said = Object.entries(isObject(vgd) ? vgd : {}).filter(([key]) => key !== 'placement');
  if (Object.keys(placement).length > 0) said.push(['placement', placement]);
  return said.length > 0 ? Object.fromEntries(said) : undefined;
}

/** A placement with other fields; what is empty is not said, and that of the surroundings counts. */
export function replaced(placement: JsonObject, change: JsonObject): JsonObject {
  const said = Object.entries({ ...placement, ...change }).filter(
    ([, value]) => value !== '' && !(isObject(value) && Object.keys(value).length === 0)
  );
  return Object.fromEntries(said);
}

/** An amount as it was typed: a number once it reads as one ("0." is on its way to "0.5"). */
export function amountOf(text: string): number | string {
  return text !== '' && String(Number(text)) === text ? Number(text) : text;
}

/** What is wrong, by field: as the server would say it. */
export function checkPlacement(placement: JsonObject): Findings {
  const { resources, replicas } = placement;
  const found = new Map<string, string>();
  for (const [name, amount] of Object.entries(isObject(resources) ? resources : {})) {
    if (amount === '' || !(Number(amount) >= 0)) {
      found.set(
        'resources',
        `${name} must be a number, 0 or greater, but is “${typedText(amount)}”.`
      );
    }
  }
  const count = Number(replicas ?? 1);
  if (!Number.isInteger(count) || count < 1 || count > MOST_REPLICAS) {
    found.set('replicas', `Enter an integer from 1 to ${MOST_REPLICAS}.`);
  }
  return found;
}
