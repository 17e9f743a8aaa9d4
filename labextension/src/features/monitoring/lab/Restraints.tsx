/** What people have silenced or ruled, so that it is not forgotten and can be lifted. */

import type { JSX } from 'react';
import { momentOfDay } from '../../../model/moment.js';
import { Refused } from '../../../lab/sidebar/Refused.js';
import { Section } from '../../../lab/sidebar/Section.js';
import { useChange } from '../../../lab/sidebar/useChange.js';
import { Ask } from './Ask.js';
import { useOperations, useOperationsStore } from './store.js';

const MODES: Readonly<Record<string, string>> = {
  forbid: 'Forbidden',
  rehearse: 'Only rehearsed',
  ask: 'Only after asking',
  allow: 'Allowed'
};

export function Restraints(): JSX.Element | null {
  const { alerts, healing } = useOperations();
  const { rules = [] } = healing;
  const change = useChange(useOperationsStore());
  const lift = { label: 'Lift', needs: 'deployments:change', change } as const;
  const count = alerts.silences.length + rules.length;
  if (count === 0) return null;
  return (
    <>
      <Section title="Silences and rules" count={count} empty={null}>
        {alerts.silences.map(({ id, matchers, until }) => (
          <li key={id} className="vgd-ops-rule vgd-side-actions" data-testid="silence">
            <p>
              Silent until {momentOfDay(until * 1000)}: {Object.values(matchers).join(', ')}
            </p>
            <Ask {...lift} request={['DELETE', ['silences', id]]} />
          </li>
        ))}
        {rules.map(({ flow, remedy, mode }) => (
          <li
            key={`${flow} ${remedy}`}
            className="vgd-ops-rule vgd-side-actions"
            data-testid="rule"
          >
            <p>
              {MODES[mode] ?? mode}: {remedy === '*' ? 'every remedy' : remedy.replaceAll('_', ' ')}{' '}
              for {flow === '*' ? 'all flows' : flow}
            </p>
            <Ask
              {...lift}
              request={['PUT', ['healing', 'rules'], { flow, remedy, mode: 'default' }]}
            />
          </li>
        ))}
      </Section>
      <Refused refused={change.refused} />
    </>
  );
}
