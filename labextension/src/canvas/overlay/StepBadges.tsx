/** The badges of a node that waits for all of its inputs, or is retried. */

import type { JSX } from 'react';
import { typedText, type Entry } from '../../model/entry.js';
import { retriesText, stepSettingsIn } from '../../model/stepSettings.js';
import { Icon } from '../icons.js';

const WAITS = 'Waits for all inputs';

export function StepBadges({ entry }: { entry: Entry }): JSX.Element {
  const settings = stepSettingsIn(entry['vgd']);
  const retries = retriesText(settings);
  return (
    <>
      {settings['wait'] === true ? (
        <span
          className="vgd-badge vgd-badge-setting"
          role="img"
          aria-label={WAITS}
          title={WAITS}
          data-testid={`waits-${entry.id}`}
        >
          <Icon name="join" size={11} />
        </span>
      ) : null}
      {retries ? (
        <span
          className="vgd-badge vgd-badge-setting"
          role="img"
          aria-label={retries}
          title={retries}
          data-testid={`retries-${entry.id}`}
        >
          <Icon name="refresh" size={11} />
          {typedText(settings['retries'] ?? null)}
        </span>
      ) : null}
    </>
  );
}
