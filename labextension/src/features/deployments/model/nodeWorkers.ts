/** Maps the nodes of a partitioned deployment to the workers that run them. */

import type * as Rest from '../../../generated/rest.js';
import { partitionsOf, type Deployment } from './cluster.js';
import type { Place } from '../../../model/live.js';

/** @param nodePartitions The partition names by node id, from `/deployments/NAME/nodes`. */
export function placesOf(
  deployment: Deployment,
  nodePartitions: Rest.Responses['listNodes']['nodes']
): ReadonlyMap<string, Place> {
  const partitions = partitionsOf(deployment);
  const order = [...partitions.keys()];
  const places = new Map<string, Place>();
  for (const [id, names] of Object.entries(nodePartitions)) {
    const own = order.filter(name => names.includes(name));
    const workers = own
      .flatMap(name => partitions.get(name) ?? [])
      .map(replica => replica.worker ?? '');
    if (own[0] === undefined) continue;
    places.set(id, {
      partitions: own,
      workers: [...new Set(workers.filter(Boolean))],
      color: order.indexOf(own[0])
    });
  }
  return places;
}
