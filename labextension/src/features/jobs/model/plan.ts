/** Reads and sets the fields of a job by dotted path, such as `retries.times`. */

import { isObject, type Json, type JsonObject } from '../../../model/entry.js';

/** Returns the value at a path, or undefined. */
export function fieldAt(plan: Json | undefined, path: string): Json | undefined {
  let value = plan;
  for (const key of path.split('.')) {
    if (Array.isArray(value)) value = (value as readonly Json[])[Number(key)];
    else if (isObject(value)) value = value[key];
    else return undefined;
  }
  return value;
}

/** The plan with another value at a path; undefined removes the field. */
export function withField(plan: JsonObject, path: string, value: Json | undefined): JsonObject {
  return put(plan, path.split('.'), value) as JsonObject;
}

function put(
  holder: Json | undefined,
  [key = '', ...rest]: readonly string[],
  value: Json | undefined
): Json {
  if (Array.isArray(holder)) {
    const list = holder as readonly Json[];
    const next = rest.length > 0 ? put(list[Number(key)], rest, value) : value;
    return next === undefined ? list.toSpliced(Number(key), 1) : list.with(Number(key), next);
  }
  const { [key]: before, ...others } = isObject(holder) ? holder : {};
  const next = rest.length > 0 ? put(before, rest, value) : value;
  if (next === undefined) return others;
  // an existing field keeps its position
  return before === undefined
    ? { ...others, [key]: next }
    : { ...(holder as JsonObject), [key]: next };
}
