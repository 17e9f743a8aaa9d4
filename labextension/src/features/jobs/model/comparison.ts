/** Compares the state, duration, parameters and results of two job runs. */

import { isNumeric, sameJson, typedText, type JsonObject } from '../../../model/entry.js';
import { durationOf, type JobRun } from './jobs.js';
import { durationText } from '../../../model/time.js';

export interface Row {
  readonly kind: 'run' | 'parameter' | 'result';
  readonly name: string;
  /** Empty if the run has no such value. */
  readonly one: string;
  readonly other: string;
  readonly same: boolean;
  /** The relative change, if both values are numbers: `+12%`. */
  readonly change: string;
}

export function compareRuns(one: JobRun, other: JobRun): Row[] {
  return [
    row('run', 'state', one.state, other.state),
    took(one, other),
    ...rows('parameter', one.parameters, other.parameters),
    ...rows('result', one.results, other.results)
  ];
}

function took(one: JobRun, other: JobRun): Row {
  const [first, second] = [durationOf(one), durationOf(other)];
  const text = (seconds: number): string => (seconds > 0 ? durationText(seconds) : '');
  return {
    ...row('run', 'duration', text(first), text(second)),
    change: first > 0 && second > 0 ? changeText(first, second) : ''
  };
}

function rows(kind: Row['kind'], one: JsonObject, other: JsonObject): Row[] {
  const names = [...new Set([...Object.keys(one), ...Object.keys(other)])];
  return names.map(name => row(kind, name, one[name], other[name]));
}

function row(kind: Row['kind'], name: string, one: unknown, other: unknown): Row {
  const numbers = isNumeric(one) && isNumeric(other);
  return {
    kind,
    name,
    one: typedText(one),
    other: typedText(other),
    same: sameJson(one, other),
    change: numbers ? changeText(Number(one), Number(other)) : ''
  };
}

function changeText(one: number, other: number): string {
  if (one === 0 || one === other) return '';
  const percent = ((other - one) / Math.abs(one)) * 100;
  const digits = Math.abs(percent) < 10 ? 1 : 0;
  return `${percent > 0 ? '+' : '−'}${Math.abs(percent).toFixed(digits)}%`;
}
