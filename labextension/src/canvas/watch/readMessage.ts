/** Parses what is typed into the dialog that sends a message. */

import { isObject, type Json, type JsonObject } from '../../model/entry.js';
import { parseWithoutRounding } from '../../model/exactJson.js';
import { reasonOf } from '../../model/reason.js';

export const KINDS = ['text', 'number', 'boolean', 'JSON', 'message'] as const;
export type Kind = (typeof KINDS)[number];

/** Parses the input into a message, or returns an error string. */
export function readMessage(kind: Kind, text: string): JsonObject | string {
  const trimmed = text.trim();
  switch (kind) {
    case 'text':
      return { payload: text };
    case 'number': {
      if (/^-?\d{16,}$/.test(trimmed)) return readJson('JSON', trimmed);
      const number = Number(trimmed);
      return trimmed && Number.isFinite(number) ? { payload: number } : 'Enter a number.';
    }
    case 'boolean':
      if (trimmed === 'true' || trimmed === 'false') return { payload: trimmed === 'true' };
      return 'Enter true or false.';
    case 'JSON':
    case 'message':
      return readJson(kind, trimmed);
  }
}

function readJson(kind: 'JSON' | 'message', text: string): JsonObject | string {
  if (!text) return kind === 'message' ? {} : 'Enter valid JSON, such as {"a": 1}.';
  try {
    const value = parseWithoutRounding(text) as Json;
    if (kind === 'JSON') return { payload: value };
    return isObject(value) ? value : 'Enter a JSON object, such as {"payload": 1}.';
  } catch (error) {
    return reasonOf(error);
  }
}
