/** The metric tiles of the Operations panel: current values, then those of recent weeks. */

import type { JSX } from 'react';
import { durationText } from '../../../model/time.js';
import { countText, latencyText, shareText, UNKNOWN } from '../../../model/quantities.js';
import { healthLabel, type FlowRow, type Health } from '../model/metrics.js';
import { useOperations } from './store.js';

type Tile = readonly [title: string, value: string, note: string, health?: Health | undefined];

function healthTile(flows: readonly FlowRow[], own: FlowRow | undefined): Tile {
  if (own) return ['Health', healthLabel(own), `revision ${own.revision ?? UNKNOWN}`, own.health];
  const count = (health: Health): number => flows.filter(it => it.health === health).length;
  const labels = flows.filter(it => it.health !== 'healthy').map(healthLabel);
  const others = [...new Set(labels)].map(
    label => `${labels.filter(it => it === label).length} ${label}`
  );
  return [
    'Healthy flows',
    `${count('healthy')} of ${flows.length - count('stopped')}`,
    others.join(', ') || (flows[0] ? 'all healthy' : ''),
    flows[0]?.health
  ];
}

function plural(count: number, noun: string): string {
  return `${countText(count)} ${noun}${count === 1 ? '' : 's'}`;
}

export function Tiles(): JSX.Element {
  const { view, overview, history } = useOperations();
  const own = overview.flows.find(it => it.name === view.flow);
  const levels = view.flow ? own : overview.total;
  const { inputs = null, errors = null, p50_s = null, p99_s = null, queued = null } = levels ?? {};
  const figures = view.flow ? history.flows?.[view.flow] : history.figures;
  const { availability = null, mttr_s: mttr = null } = figures ?? {};
  const { change_failure_rate: failureRate = null, deployments_per_day: perDay = null } =
    figures ?? {};
  const days = history.figures?.days ?? 0;
  const { incidents = 0, failed = 0, deployments = 0 } = figures ?? {};
  const share = inputs && errors !== null ? Math.min(errors / inputs, 1) : null;
  const tiles: readonly Tile[] = [
    healthTile(view.flow && !own ? [] : overview.flows, own),
    [
      'Messages in',
      `${countText(inputs)} /s`,
      queued === null ? '' : `${countText(queued)} queued`
    ],
    [
      'Errors',
      `${countText(errors)} /s`,
      share === null ? '' : `${shareText(share, 1)} of messages`
    ],
    ['Latency (p99)', latencyText(p99_s), p50_s === null ? '' : `median ${latencyText(p50_s)}`],
    ['Availability', shareText(availability, 2), `last ${days} days`],
    [
      'Time to recovery',
      mttr === null ? UNKNOWN : durationText(mttr),
      `MTTR of ${plural(incidents, 'incident')}`
    ],
    [
      'Change failure rate',
      shareText(failureRate),
      `${failed} of ${plural(deployments, 'deployment')}`
    ],
    ['Deployments', `${countText(perDay)} /day`, `last ${days} days`]
  ];
  return (
    <dl className="vgd-ops-tiles" data-testid="tiles">
      {tiles.map(([title, value, note, health]) => (
        <div key={title} data-health={health}>
          <dt>{title}</dt>
          <dd>
            <b>{value}</b>
            <span>{note}</span>
          </dd>
        </div>
      ))}
    </dl>
  );
}
