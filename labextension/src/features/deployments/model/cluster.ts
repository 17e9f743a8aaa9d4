/** Types and helpers for workers and deployments (`openapi.yaml`: Worker, Deployment). */

import type * as Rest from '../../../generated/rest.js';
import { ownerOf } from '../../../model/spaces.js';

/** The state of the `condition`. A running flow is degraded while one of its nodes is failing. */
export type DeploymentState = Rest.Condition['state'];

type WithCondition<Item> = Omit<Item, 'state'> & { readonly state: DeploymentState };

/** One replica of a partition. */
export type Replica = WithCondition<Rest.Partition>;

/** `owner` is empty for an anonymous user. */
export interface Deployment extends WithCondition<Omit<Rest.Deployment, 'partitions'>> {
  readonly partitions: readonly Replica[];
}

export type Workers = Rest.Responses['listWorkers'];

export const NO_WORKERS: Workers = {
  scheduler: '',
  dashboard: '',
  problem: '',
  workers: [],
  refused: [],
  outdated: []
};

export function parseDeployment(item: Rest.Deployment): Deployment {
  return {
    ...withCondition(item),
    owner: ownerOf(item.owner),
    partitions: item.partitions.map(withCondition)
  };
}

function withCondition<Item extends Rest.Deployment | Rest.Partition>(
  item: Item
): WithCondition<Item> {
  const { state, reason } = item.condition ?? item;
  return { ...item, state, reason };
}

/** Whether messages are being processed, even if some nodes are failing. */
export function isRunning(state: DeploymentState): boolean {
  return state === 'running' || state === 'busy' || state === 'degraded';
}

/** The labels or resources of a worker, sorted by name. */
export function sortedPairs<Value>(values: Readonly<Record<string, Value>>): [string, Value][] {
  return Object.entries(values).sort(([one], [two]) => (one < two ? -1 : 1));
}

/** Groups the replicas by partition, in the server's order. */
export function partitionsOf(deployment: Deployment): ReadonlyMap<string, readonly Replica[]> {
  const byPartition = new Map<string, Replica[]>();
  for (const replica of deployment.partitions) {
    byPartition.set(replica.name, [...(byPartition.get(replica.name) ?? []), replica]);
  }
  return byPartition;
}

/** The messages that all its nodes handle per second. */
export function rateOf({ partitions }: Deployment): number {
  return partitions.reduce((sum, { rate }) => sum + rate, 0);
}

/** Says how many questions wait for a person; empty if there are none. */
export function questionsText({ partitions }: Deployment): string {
  const count = partitions.reduce((sum, { questions = 0 }) => sum + questions, 0);
  if (count === 0) return '';
  return count === 1
    ? '1 question is waiting.'
    : `${count.toLocaleString('en')} questions are waiting.`;
}
