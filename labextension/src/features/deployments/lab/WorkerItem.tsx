/** A worker in the sidebar, with its state, load, partitions and a Drain button. */

import type { JSX } from 'react';
import { durationText } from '../../../model/time.js';
import type * as Rest from '../../../generated/rest.js';
import { percentText } from '../../../canvas/overlay/format.js';
import { Facts } from '../../../lab/sidebar/Facts.js';
import { Item } from '../../../lab/sidebar/Item.js';
import { useCluster, useClusterStore } from './store.js';
import { RequestError } from '../../../lab/sidebar/RequestError.js';
import { useChange } from '../../../lab/sidebar/useChange.js';
import { sortedPairs } from '../model/cluster.js';

export function WorkerItem({ worker }: { readonly worker: Rest.Worker }): JSX.Element {
  const { name, labels, draining, deployments: replicas, load, memory_bytes, latency_s } = worker;
  const { mayChange } = useCluster();
  const { busy, refused, ask } = useChange(useClusterStore());
  return (
    <Item
      name={name}
      state={draining ? 'draining' : worker.busy ? 'busy' : 'ready'}
      figure={`${percentText(load)} · ${memoryText(memory_bytes)}`}
      about={<Labels labels={labels} />}
      reason={
        draining && replicas.length > 0
          ? `${hosted(replicas.length)} waiting to be moved.`
          : (worker.busy ?? '')
      }
      testId={`worker-${name}`}
    >
      <Facts
        facts={[
          ['Running', replicas.join(', ') || 'none'],
          ['Load', `${load.toFixed(2)} cores`],
          ['Memory', memoryText(memory_bytes)],
          ['Latency', durationText(latency_s)],
          [
            'Resources',
            sortedPairs(worker.resources)
              .map(([key, amount]) => `${amount} ${key}`)
              .join(', ') || 'none'
          ],
          ['Version', worker.version],
          ['Address', worker.address + (worker.embedded ? ', started by this server' : '')]
        ]}
      />
      {mayChange ? (
        <div className="vgd-side-actions">
          <button
            type="button"
            disabled={busy}
            title={
              draining
                ? 'Allow flows to be scheduled on this worker again'
                : 'Move all flows to other workers and stop scheduling new ones here'
            }
            data-testid="drain"
            onClick={() => {
              ask('POST', ['workers', name, 'drain'], { on: !draining });
            }}
          >
            {draining ? 'Resume' : 'Drain'}
          </button>
        </div>
      ) : null}
      <RequestError refused={refused} />
    </Item>
  );
}

function Labels({ labels }: Pick<Rest.Worker, 'labels'>): JSX.Element {
  return (
    <>
      {sortedPairs(labels).map(([key, value]) => (
        <code key={key}>
          {key}={value}
        </code>
      ))}
    </>
  );
}

function hosted(count: number): string {
  return count === 1 ? '1 partition is still' : `${count} partitions are still`;
}

function memoryText(bytes: number): string {
  const megabytes = bytes / 1e6;
  return megabytes < 1000 ? `${Math.round(megabytes)} MB` : `${(megabytes / 1000).toFixed(1)} GB`;
}
