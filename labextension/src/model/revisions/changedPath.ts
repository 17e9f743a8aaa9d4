/** Narrows the difference of two values to the nested path that changed. */

import { isObject, sameJson, type Json } from '../entry.js';

export interface ChangedPath {
  /** After the name of the field: `[0].v`; empty when the values differ as a whole. */
  readonly path: string;
  readonly one: Json | undefined;
  readonly other: Json | undefined;
}

export function changedPath(
  one: Json | undefined,
  other: Json | undefined,
  path = ''
): ChangedPath {
  const [first, second] = [partsOf(one), partsOf(other)];
  const names = Object.keys(first);
  const same = names.length === Object.keys(second).length && names.every(name => name in second);
  const changed = names.filter(name => !sameJson(first[name], second[name]));
  const [name] = changed;
  if (
    !same ||
    name === undefined ||
    changed.length > 1 ||
    Array.isArray(one) !== Array.isArray(other)
  )
    return { path, one, other };
  return changedPath(
    first[name],
    second[name],
    path + (Array.isArray(one) ? `[${name}]` : `.${name}`)
  );
}

function partsOf(value: Json | undefined): Record<string, Json | undefined> {
  return Array.isArray(value) || isObject(value) ? { ...(value as Record<string, Json>) } : {};
}
