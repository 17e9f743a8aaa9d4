/** Lists the active alert silences and self-healing rules, with buttons to remove them. */

import type { JSX } from 'react';
import { momentOfDay } from '../../../model/time.js';
import { RequestError } from '../../../lab/sidebar/RequestError.js';
import { Section } from '../../../lab/sidebar/Section.js';
import { useChange } from '../../../lab/sidebar/useChange.js';
import { ActionButton } from './ActionButton.js';
import { EXTENSIONS, useOperations, useOperationsStore } from './store.js';

export function SilencesAndRules(): JSX.Element | null {
  const { alerts, answers } = useOperations();
  const change = useChange(useOperationsStore());
  const lift = { label: 'Remove', needs: 'deployments:change', change } as const;
  const rules = EXTENSIONS.flatMap(each => each.rules(answers[each.route], change));
  const count = alerts.silences.length + rules.length;
  if (count === 0) return null;
  return (
    <>
      <Section title="Silences and rules" count={count} empty={null}>
        {alerts.silences.map(({ id, matchers, until }) => (
          <li key={id} className="vgd-ops-rule vgd-side-actions" data-testid="silence">
            <p>
              Silenced until {momentOfDay(until * 1000)}: {Object.values(matchers).join(', ')}
            </p>
            <ActionButton {...lift} request={['DELETE', ['silences', id]]} />
          </li>
        ))}
        {rules}
      </Section>
      <RequestError refused={change.refused} />
    </>
  );
}
