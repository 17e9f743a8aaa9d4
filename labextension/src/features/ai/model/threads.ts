/** Parses a run's open questions, and its graph threads with their checkpoints. */

import { isObject, textOf, type Json, type JsonObject } from '../../../model/entry.js';

export interface OpenQuestion {
  readonly id: string;
  readonly node: string;
  readonly text: string;
  /** Empty for a free-text answer. */
  readonly choices: readonly string[];
  readonly details: Json;
  readonly askedS: number;
  readonly thread: string;
}

export interface Thread {
  readonly name: string;
  /** Id of the node of its graph. */
  readonly node: string;
  readonly status: string;
  readonly error: string;
  readonly failedNode: string;
  readonly updatedS: number;
}

export interface Checkpoint {
  readonly id: string;
  readonly step: number;
  /** The nodes that run next; none at an end. */
  readonly next: readonly string[];
  /** One of them is waiting for a human answer. */
  readonly asks: boolean;
  /** False if superseded by a rerun from an earlier step. */
  readonly isCurrent: boolean;
  readonly timeS: number;
}

function rowsOf(answer: Json): JsonObject[] {
  return Array.isArray(answer) ? (answer.filter(isObject) as JsonObject[]) : [];
}

function textsOf(value: Json | undefined): string[] {
  return Array.isArray(value) ? value.map(textOf) : [];
}

export function parseQuestions(answer: Json): OpenQuestion[] {
  return rowsOf(answer).map(row => ({
    id: textOf(row['id']),
    node: textOf(row['node']),
    text: textOf(row['text']),
    choices: textsOf(row['choices']),
    details: row['details'] ?? null,
    askedS: Number(row['asked_s']),
    thread: textOf(row['thread'])
  }));
}

export function parseThreads(answer: Json): Thread[] {
  return rowsOf(answer).map(row => ({
    name: textOf(row['thread']),
    node: textOf(row['node']),
    status: textOf(row['status']),
    error: textOf(row['error']),
    failedNode: textOf(row['failed_node']),
    updatedS: Number(row['updated_s'])
  }));
}

export function parseCheckpoints(answer: Json): Checkpoint[] {
  return rowsOf(answer).map(row => ({
    id: textOf(row['checkpoint']),
    step: Number(row['step']),
    next: textsOf(row['next']),
    asks: row['asks'] === true,
    isCurrent: row['is_current'] === true,
    timeS: Number(row['time_s'])
  }));
}
