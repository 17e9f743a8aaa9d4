/** Names the stored canvas changes that override the code: below the flow, and on their nodes. */

import type { JSX } from 'react';
import { useServices, useLive } from '../context.js';

export function OverrideList(): JSX.Element | null {
  const { live, host } = useServices();
  const overrides = useLive(live, store => store.kept()?.overrides, 'kept');
  if (!overrides?.length) return null;
  return (
    <details className="vgd-overrides" data-testid="overrides" open>
      <summary>
        Canvas changes override the code
        {host.readOnly ? '. Run the cell to get code that includes them.' : ''}
      </summary>
      <ul tabIndex={0} aria-label="Overrides">
        {overrides.map(({ node, text }) => (
          <li key={`${node} ${text}`}>{text}</li>
        ))}
      </ul>
    </details>
  );
}

export function OverrideBadge({ id }: { id: string }): JSX.Element | null {
  const { live } = useServices();
  const text = useLive(
    live,
    store =>
      store
        .kept()
        ?.overrides.flatMap(each => (each.node === id ? [each.text] : []))
        .join('\n'),
    'kept'
  );
  if (!text) return null;
  return (
    <span className="vgd-badge vgd-badge-override" title={text} data-testid={`override-${id}`}>
      edited
    </span>
  );
}
