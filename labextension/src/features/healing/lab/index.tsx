/** Adds incidents, remedies, rules, forecasts and failed messages to the Operations panel. */

import type { ReactNode } from 'react';
import type { LabFeature } from '../../../lab/features.js';
import type { Change } from '../../../lab/sidebar/useChange.js';
import { ActionButton, EXTENSIONS, type OperationsEvent } from '../../monitoring/lab/api.js';
import { healingOf, ROUTE, useHealing } from './useHealing.js';
import { CapacityForecast } from './CapacityForecast.js';
import { RemedyItem } from './RemedyItem.js';
import { DeadLetterQueue } from './DeadLetterQueue.js';

import type * as Rest from '../../../generated/rest.js';

const MODES: Readonly<Record<string, string>> = {
  forbid: 'Disabled',
  rehearse: 'Dry run only',
  ask: 'Requires approval',
  allow: 'Allowed'
};

function keyOf({ id }: Rest.Incident): string {
  return `incident ${id}`;
}

function parseIncident(incident: Rest.Incident): OperationsEvent {
  const { flow, worker, sentence, needs_person } = incident;
  const isManual = incident.kind === 'manual';
  return {
    key: keyOf(incident),
    kind: 'incident',
    flow,
    title: isManual ? 'Manual action' : worker ? `Incident on ${worker}` : 'Incident',
    sentence,
    detail: needs_person,
    tone: isManual ? 'plain' : needs_person ? 'bad' : 'warn',
    start: incident.opened,
    end: incident.closed
  };
}

function Remedies({ event }: { readonly event: OperationsEvent }): ReactNode {
  const incident = useHealing().incidents?.find(each => keyOf(each) === event.key);
  return incident?.actions.map(remedy => (
    <RemedyItem key={remedy.id} remedy={remedy} flow={incident.flow} />
  ));
}

function ruleRows(answer: unknown, change: Change): ReactNode[] {
  const { rules = [] } = healingOf(answer);
  const lift = { label: 'Remove', needs: 'deployments:change', change } as const;
  return rules.map(({ flow, remedy, mode }) => (
    <li key={`${flow} ${remedy}`} className="vgd-ops-rule vgd-side-actions" data-testid="rule">
      <p>
        {MODES[mode] ?? mode}: {remedy === '*' ? 'all remedies' : remedy.replaceAll('_', ' ')} for{' '}
        {flow === '*' ? 'all flows' : flow}
      </p>
      <ActionButton
        {...lift}
        request={['PUT', ['healing', 'rules'], { flow, remedy, mode: 'default' }]}
      />
    </li>
  ));
}

EXTENSIONS.push({
  route: ROUTE,
  events: answer => healingOf(answer).incidents?.map(parseIncident) ?? [],
  rules: ruleRows,
  Details: Remedies,
  Above: DeadLetterQueue,
  Below: CapacityForecast
});

export default { plugins: [] } satisfies LabFeature;
