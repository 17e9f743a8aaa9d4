/** Helpers for the messages and metadata that a notebook's page exchanges with its kernel. */

import { isObject, newId } from '../../model/entry.js';

/** Identifies this page to kernels, whose messages reach all collaborators. */
export const PAGE = newId();

export function objectOf(value: unknown): Record<string, unknown> {
  return isObject(value) ? value : {};
}
