/** Workers and deployments, as the server tells of them (`openapi.yaml`: Worker, Deployment). */

import { isObject, numberOf, objectsOf, textOf, type JsonObject } from '../../../model/entry.js';
import { urlsOf, type Urls } from './urls.js';
import { ownerOf } from '../../../model/spaces.js';

const STATES = ['starting', 'running', 'degraded', 'waiting', 'stopped', 'failed'] as const;
/** The state of the `condition`: a running flow is degraded while a node of it does not work. */
export type DeploymentState = (typeof STATES)[number];

/** A run of a partition; with replicas one of several. */
export interface Copy {
  readonly partition: string;
  readonly replica: number;
  readonly state: DeploymentState;
  readonly reason: string;
  /** Name of its worker; empty: it has none. */
  readonly worker: string;
  /** Messages that its nodes handle per second. */
  readonly rate: number;
  readonly queued: number;
  /** What it does when nobody can be reached: a key of `WHEN_ALONE`. */
  readonly whenAlone: string;
}

export interface Deployment extends Urls {
  readonly name: string;
  readonly revision: number;
  /** It is to run; whether it does says `state`. */
  readonly wanted: boolean;
  readonly state: DeploymentState;
  readonly reason: string;
  /** Names of its workers, separated by commas. */
  readonly worker: string;
  /** Name of who deployed it last; empty: somebody without a name. */
  readonly owner: string;
  readonly placement: JsonObject;
  readonly copies: readonly Copy[];
  readonly problems: readonly string[];
}

export interface Worker {
  readonly name: string;
  readonly address: string;
  readonly labels: readonly (readonly [string, string])[];
  readonly resources: readonly (readonly [string, number])[];
  readonly version: string;
  readonly embedded: boolean;
  /** Busy cores. */
  readonly load: number;
  readonly memoryBytes: number;
  readonly latencyS: number;
  readonly draining: boolean;
  /** Ids of the copies that run there: `plant`, `plant#1/vision`. */
  readonly copies: readonly string[];
}

export interface Refused {
  readonly name: string;
  readonly reason: string;
}

export interface Workers {
  /** Address of the Dask scheduler; empty before it is known. */
  readonly scheduler: string;
  /** Address of its dashboard, or its path below the API; empty: it has none. */
  readonly dashboard: string;
  readonly problem: string;
  readonly workers: readonly Worker[];
  readonly refused: readonly Refused[];
}

export function parseDeployments(data: unknown): Deployment[] {
  return objectsOf(isObject(data) ? data['deployments'] : null).map(parseDeployment);
}

export function parseDeployment(item: Readonly<Record<string, unknown>>): Deployment {
  return {
    name: textOf(item['name']),
    revision: numberOf(item['revision']),
    wanted: item['desired'] === 'running',
    ...conditionOf(item),
    ...urlsOf(item),
    worker: textOf(item['worker']),
    owner: ownerOf(item['owner']),
    placement: (isObject(item['placement']) ? item['placement'] : {}) as JsonObject,
    copies: objectsOf(item['partitions']).map(parseCopy),
    problems: objectsOf(item['problems']).map(problem => textOf(problem['text']))
  };
}

function parseCopy(item: Readonly<Record<string, unknown>>): Copy {
  return {
    partition: textOf(item['name']),
    replica: numberOf(item['replica']),
    ...conditionOf(item),
    worker: textOf(item['worker']),
    rate: numberOf(item['rate']),
    queued: numberOf(item['queued']),
    whenAlone: textOf(item['when_alone'])
  };
}

/** A server of release 0.2.0 sends no condition. */
function conditionOf(
  item: Readonly<Record<string, unknown>>
): Pick<Deployment, 'state' | 'reason'> {
  const condition = isObject(item['condition']) ? item['condition'] : item;
  return {
    state: STATES.find(state => state === condition['state']) ?? 'stopped',
    reason: textOf(condition['reason'])
  };
}

/** Whether messages flow, if not through all nodes. */
export function isRunning(state: DeploymentState): boolean {
  return state === 'running' || state === 'degraded';
}

export function parseWorkers(data: unknown): Workers {
  const found = isObject(data) ? data : {};
  return {
    scheduler: textOf(found['scheduler']),
    dashboard: textOf(found['dashboard']),
    problem: textOf(found['problem']),
    workers: objectsOf(found['workers']).map(parseWorker),
    refused: objectsOf(found['refused']).map(item => ({
      name: textOf(item['name']),
      reason: textOf(item['reason'])
    }))
  };
}

function parseWorker(item: Readonly<Record<string, unknown>>): Worker {
  const pairs = (value: unknown): [string, unknown][] =>
    isObject(value) ? Object.entries(value).sort(([one], [two]) => (one < two ? -1 : 1)) : [];
  return {
    name: textOf(item['name']),
    address: textOf(item['address']),
    labels: pairs(item['labels']).map(([key, value]) => [key, textOf(value)]),
    resources: pairs(item['resources']).map(([key, value]) => [key, numberOf(value)]),
    version: textOf(item['version']),
    embedded: item['embedded'] === true,
    load: numberOf(item['load']),
    memoryBytes: numberOf(item['memory_bytes']),
    latencyS: numberOf(item['latency_s']),
    draining: item['draining'] === true,
    copies: Array.isArray(item['deployments']) ? item['deployments'].map(textOf) : []
  };
}

/** The copies by partition, in the order of the server. */
export function partitionsOf(deployment: Deployment): ReadonlyMap<string, readonly Copy[]> {
  const found = new Map<string, Copy[]>();
  for (const copy of deployment.copies) {
    found.set(copy.partition, [...(found.get(copy.partition) ?? []), copy]);
  }
  return found;
}

/** Messages per second of the whole. */
export function rateOf({ copies }: Deployment): number {
  return copies.reduce((sum, { rate }) => sum + rate, 0);
}
