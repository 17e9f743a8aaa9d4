/** Parses a run's outgoing calls, their attempts, and its dead letters. */

import { isObject, textOf, type Json, type JsonObject } from '../../../model/entry.js';

export interface Attempt {
  /** Since the call began. */
  readonly startMs: number;
  readonly ms: number;
  /** Why it failed; empty when it succeeded. */
  readonly code: string;
  readonly error: string;
}

export interface Call {
  readonly node: string;
  readonly timeS: number;
  readonly address: string;
  readonly traceId: string;
  readonly ms: number;
  readonly attempts: readonly Attempt[];
  /** Unique among all calls. */
  readonly key: string;
}

export interface DeadLetter {
  readonly id: string;
  readonly error: string;
  readonly payload: Json;
  readonly call: Call;
}

function objectsOf(value: Json | undefined): JsonObject[] {
  return Array.isArray(value) ? (value.filter(isObject) as JsonObject[]) : [];
}

function callOf(row: JsonObject): Call {
  const attempts = objectsOf(row['attempts']);
  return {
    node: textOf(row['node']),
    timeS: Number(row['time']),
    address: textOf(row['address']),
    traceId: textOf(row['traceId']),
    ms: Number(row['ms'] ?? 0),
    key: textOf(attempts[0]?.['spanId']),
    attempts: attempts.map(attempt => ({
      startMs: Number(attempt['startMs']),
      ms: Number(attempt['ms']),
      code: textOf(attempt['code']),
      error: textOf(attempt['error'])
    }))
  };
}

/** Newest first. */
export function parseCalls(answer: Json): Call[] {
  return objectsOf(answer)
    .map(callOf)
    .sort((a, b) => b.timeS - a.timeS);
}

/** Newest first. */
export function parseLetters(answer: Json): DeadLetter[] {
  return objectsOf(answer)
    .map(row => ({
      id: textOf(row['id']),
      error: textOf(row['error']),
      payload: row['payload'] ?? null,
      call: callOf({ ...objectsOf([row['call'] ?? null])[0], ...row })
    }))
    .sort((a, b) => b.call.timeS - a.call.timeS);
}
