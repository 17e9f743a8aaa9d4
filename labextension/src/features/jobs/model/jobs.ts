/** Jobs and their runs, as the server tells of them (`vgd_kernel/features/jobs/model.py`). */

import { ownerOf } from '../../../model/spaces.js';
import {
  isObject,
  numberOf,
  objectsOf,
  textOf,
  type Json,
  type JsonObject
} from '../../../model/entry.js';

const RUN_STATES = ['queued', 'running', 'succeeded', 'failed', 'cancelled', 'skipped'] as const;
export type RunState = (typeof RUN_STATES)[number];

export interface Progress {
  readonly done: number;
  readonly of: number;
  /** What it is at: `cell 4: fit model`. */
  readonly text: string;
}

export interface JobRun {
  readonly id: string;
  readonly job: string;
  readonly state: RunState;
  /** Number of the try, from 1. */
  readonly attempt: number;
  readonly cause: string;
  /** When it was due or asked for; these three in seconds since the epoch, 0: not yet. */
  readonly scheduled: number;
  readonly started: number;
  readonly finished: number;
  /** The time that it is for, as ISO 8601 in the job's zone; empty for runs of older releases. */
  readonly dueTime: string;
  /** Id of the backfill that it belongs to; empty: of none. */
  readonly backfill: string;
  readonly parameters: JsonObject;
  /** Path of the executed copy; empty: there is none. */
  readonly output: string;
  readonly files: readonly string[];
  readonly results: JsonObject;
  readonly error: string;
  readonly progress: Progress | null;
}

export interface Job {
  readonly id: string;
  readonly name: string;
  /** The notebook or flow that it runs. */
  readonly target: string;
  /** Why it cannot run, such as a missing file; empty when it can. */
  readonly problem: string;
  readonly owner: string;
  readonly paused: boolean;
  /** When it runs, in words. */
  readonly when: string;
  /** Seconds since the epoch; 0: the clock starts it no more. */
  readonly nextRun: number;
  readonly lastRun: JobRun | null;
  /** All that a person says of it, for its form. */
  readonly plan: JsonObject;
}

/** A run that is to come. */
export interface Coming {
  readonly job: string;
  /** Seconds since the epoch. */
  readonly due: number;
}

/** Fields of a job that the server sets. */
const GIVEN = new Set(['id', 'owner', 'created', 'when', 'problem', 'next_run', 'last_run']);

export function parseJobs(data: unknown): Job[] {
  return objectsOf(isObject(data) ? data['jobs'] : null).map(parseJob);
}

export function parseJob(item: Readonly<Record<string, unknown>>): Job {
  const plan = Object.entries(item).filter(([key]) => !GIVEN.has(key));
  return {
    id: textOf(item['id']),
    name: textOf(item['name']),
    target: textOf(item['target']),
    problem: textOf(item['problem']),
    owner: ownerOf(item['owner']),
    paused: item['paused'] === true,
    when: textOf(item['when']),
    nextRun: numberOf(item['next_run']),
    lastRun: isObject(item['last_run']) ? parseRun(item['last_run']) : null,
    plan: Object.fromEntries(plan) as JsonObject
  };
}

export function parseRuns(data: unknown): JobRun[] {
  return objectsOf(isObject(data) ? data['runs'] : null).map(parseRun);
}

function parseRun(item: Readonly<Record<string, unknown>>): JobRun {
  const progress = item['progress'];
  return {
    id: textOf(item['id']),
    job: textOf(item['job']),
    state: RUN_STATES.find(state => state === item['state']) ?? 'queued',
    attempt: numberOf(item['attempt']),
    cause: causeOf(textOf(item['cause'])),
    scheduled: numberOf(item['scheduled']),
    started: numberOf(item['started']),
    finished: numberOf(item['finished']),
    dueTime: textOf(item['due_time']),
    backfill: textOf(item['backfill']),
    parameters: objectOf(item['parameters']),
    output: textOf(item['output']),
    files: Array.isArray(item['files']) ? item['files'].map(textOf) : [],
    results: objectOf(item['results']),
    error: item['state'] === 'cancelled' ? causeOf(textOf(item['error'])) : textOf(item['error']),
    progress: isObject(progress)
      ? {
          done: numberOf(progress['done']),
          of: numberOf(progress['of']),
          text: textOf(progress['text'])
        }
      : null
  };
}

export function parseComing(data: unknown): Coming[] {
  return objectsOf(isObject(data) ? data['coming'] : null).map(item => ({
    job: textOf(item['job']),
    due: numberOf(item['due'])
  }));
}

/** How many runs of a day there are, by their states; `coming`: the clock will start them. */
export type Counts = ReadonlyMap<string, number>;

export function parseCounts(data: unknown): Counts[] {
  return objectsOf(isObject(data) ? data['days'] : null).map(
    day => new Map(Object.entries(day).map(([state, count]) => [state, numberOf(count)]))
  );
}

/** Who comes with a token alone has no name that would say something. */
function causeOf(cause: string): string {
  return cause
    .split(' ')
    .map(word => (word === ownerOf(word) ? word : 'hand'))
    .join(' ');
}

export function objectOf(value: unknown): JsonObject {
  return isObject(value) ? (value as Record<string, Json>) : {};
}

export function isOver({ state }: JobRun): boolean {
  return state !== 'queued' && state !== 'running';
}

/** How long it took; 0: it has not ended, or never began. */
export function durationOf({ started, finished }: JobRun): number {
  return started > 0 && finished > 0 ? Math.max(0, finished - started) : 0;
}
