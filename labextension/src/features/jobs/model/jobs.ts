/** Types and parsers for jobs and their runs (`vgd_kernel/features/jobs/model.py`). */

import type * as Rest from '../../../generated/rest.js';
import { ownerOf } from '../../../model/spaces.js';
import { isObject, textOf, type Json, type JsonObject } from '../../../model/entry.js';

export type JobRun = Rest.JobRun;
export type Progress = NonNullable<JobRun['progress']>;

/** `owner` is empty for an anonymous user. */
export interface Job extends Rest.Job {
  /** The editable fields, for the job form. */
  readonly plan: JsonObject;
}

/** An upcoming run. */
export type UpcomingRun = Rest.Responses['listComingRuns']['coming'][number];

/** Fields of a job that the server sets. */
const SERVER_FIELDS = new Set([
  'id',
  'owner',
  'created',
  'when',
  'problem',
  'unapproved',
  'watermarks',
  'waiting',
  'headline',
  'next_run',
  'last_run'
]);

export function parseJobs(data: unknown): Job[] {
  return (data as Rest.Responses['listJobs']).jobs.map(job => ({
    ...job,
    owner: ownerOf(job.owner),
    last_run: job.last_run && withoutTokenIds(job.last_run),
    plan: Object.fromEntries(Object.entries(job).filter(([key]) => !SERVER_FIELDS.has(key)))
  }));
}

export function parseRuns(data: unknown): JobRun[] {
  return (data as Rest.Responses['listRuns']).runs.map(withoutTokenIds);
}

function withoutTokenIds(run: JobRun): JobRun {
  const error = run.state === 'cancelled' ? causeOf(run.error) : run.error;
  return { ...run, cause: causeOf(run.cause), error };
}

/** A day's number of runs by state; `coming` counts the upcoming scheduled runs. */
export type Counts = ReadonlyMap<string, number>;

export function parseCounts(data: unknown): Counts[] {
  return (data as Rest.Responses['countRuns']).days.map(day => new Map(Object.entries(day)));
}

/** Replaces the generated id of a token-only user with "a user". */
function causeOf(cause: string): string {
  return cause
    .split(' ')
    .map(word => (word === ownerOf(word) ? word : 'a user'))
    .join(' ');
}

export function objectOf(value: unknown): JsonObject {
  return isObject(value) ? (value as Record<string, Json>) : {};
}

export function isOver({ state }: JobRun): boolean {
  return state !== 'queued' && state !== 'running';
}

/** The delivery errors of a run's notifications; empty if all were delivered. */
export function undeliveredText(run: JobRun | null | undefined): string {
  return Object.entries(run?.undelivered ?? {})
    .map(([to, problem]) => `Notification to ${to}: ${problem}`)
    .join('\n');
}

/** The time that a run is for, in milliseconds. */
export function dueMoment(run: JobRun): number {
  return Date.parse(run.due_time ?? '') || run.scheduled * 1000;
}

/** The duration in seconds; 0 if the run has not finished or never started. */
export function durationOf({ started, finished }: JobRun): number {
  return started && finished ? Math.max(0, finished - started) : 0;
}

/** The zone of a job's schedule, in which all its times are shown. Undefined is the browser's. */
export function zoneOf(trigger: unknown): string | undefined {
  const { kind, timezone } = objectOf(trigger);
  const timeZone = (kind === 'cron' || kind === 'jobs') && textOf(timezone);
  try {
    return timeZone
      ? new Intl.DateTimeFormat([], { timeZone }).resolvedOptions().timeZone
      : undefined;
  } catch {
    return undefined; // the browser does not know it, or it is still being typed
  }
}
