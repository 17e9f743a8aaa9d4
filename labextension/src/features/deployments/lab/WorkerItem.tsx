/** A worker: what it is, how it is, what it hosts; it can be emptied before it is taken away. */

import type { JSX } from 'react';
import { durationText, percentText } from '../../../canvas/overlay/figures.js';
import type { Worker } from '../model/cluster.js';
import { Facts } from '../../../lab/sidebar/Facts.js';
import { Item } from '../../../lab/sidebar/Item.js';
import { useCluster, useClusterStore } from './store.js';
import { Refused } from '../../../lab/sidebar/Refused.js';
import { useChange } from '../../../lab/sidebar/useChange.js';

export function WorkerItem({ worker }: { readonly worker: Worker }): JSX.Element {
  const { name, labels, draining, copies, load, memoryBytes, latencyS } = worker;
  const { mayChange } = useCluster();
  const { busy, refused, ask } = useChange(useClusterStore());
  return (
    <Item
      name={name}
      state={draining ? 'draining' : 'ready'}
      figure={`${percentText(load)} · ${memoryText(memoryBytes)}`}
      about={<Labels labels={labels} />}
      reason={draining && copies.length > 0 ? `${hosted(copies.length)} waiting to be moved.` : ''}
      testId={`worker-${name}`}
    >
      <Facts
        facts={[
          ['Hosts', copies.join(', ') || 'nothing'],
          ['Load', `${load.toFixed(2)} cores`],
          ['Memory', memoryText(memoryBytes)],
          ['Latency', durationText(latencyS * 1e6)],
          [
            'Resources',
            worker.resources.map(([key, amount]) => `${amount} ${key}`).join(', ') || 'none'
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
                ? 'Allow new flows here again'
                : 'Move everything that runs here to other workers, and start nothing new here'
            }
            data-testid="drain"
            onClick={() => {
              ask('POST', ['workers', name, 'drain'], { on: !draining });
            }}
          >
            {draining ? 'Use again' : 'Drain'}
          </button>
        </div>
      ) : null}
      <Refused refused={refused} />
    </Item>
  );
}

function Labels({ labels }: Pick<Worker, 'labels'>): JSX.Element {
  return (
    <>
      {labels.map(([key, value]) => (
        <code key={key}>
          {key}={value}
        </code>
      ))}
    </>
  );
}

function hosted(count: number): string {
  return count === 1 ? '1 part is still' : `${count} parts are still`;
}

function memoryText(bytes: number): string {
  const megabytes = bytes / 1e6;
  return megabytes < 1000 ? `${Math.round(megabytes)} MB` : `${(megabytes / 1000).toFixed(1)} GB`;
}
