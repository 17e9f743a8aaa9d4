/** Shows the resources that a flow accesses, the sandbox switch and the accesses it would deny. */

import type { JSX } from 'react';
import type * as Rest from '../../generated/rest.js';
import { accessLines, reachLines, type Line, type Refusal } from '../../model/access.js';
import { CheckRow } from '../form/rows.js';

interface Props {
  /** Null while loading. */
  readonly reach: Rest.Reach | null;
  /** The error from loading or from the last change. */
  readonly problem: string;
  /** The switch as the user has set it; undefined: untouched. */
  readonly chosen: boolean | undefined;
  readonly title: string;
  readonly onSwitch: (isOn: boolean) => void;
  /** Absent where nothing can be granted. */
  readonly onGrant?: (refusal: Refusal) => void;
}

export function AccessSection({
  reach,
  problem,
  chosen,
  title,
  onSwitch,
  onGrant
}: Props): JSX.Element {
  const reaches = reach ? reachLines(reach) : [];
  return (
    <section className="vgd-reach" aria-label="Access" data-testid="reach">
      {reach && reaches.length === 0 ? <p>No nodes reference a file, host, or program.</p> : null}
      <Lines lines={reaches} />
      {reach?.sandbox.required ? null : (
        <CheckRow
          title={title}
          testId="sandbox-switch"
          checked={chosen ?? reach?.sandbox.enabled ?? false}
          onChange={onSwitch}
        />
      )}
      {reach ? <Lines lines={accessLines(reach.sandbox)} /> : null}
      {reach?.sandbox.notes.map(note => (
        <p key={note}>{note}</p>
      ))}
      {reach?.refused.map(refusal => (
        <p key={`${refusal.node} ${refusal.message}`} className="vgd-finding" data-testid="refusal">
          {refusal.label ?? (refusal.name || refusal.type)}: {refusal.message}{' '}
          {onGrant && refusal.value && reach.sandbox.may_grant ? (
            <button
              type="button"
              className="vgd-link"
              onClick={() => {
                onGrant(refusal);
              }}
            >
              Allow {refusal.value}
            </button>
          ) : null}
        </p>
      ))}
      {problem ? (
        <p className="vgd-finding" role="alert">
          {problem}
        </p>
      ) : null}
    </section>
  );
}

function Lines({ lines }: { readonly lines: readonly Line[] }): JSX.Element | null {
  if (lines.length === 0) return null;
  return (
    <dl>
      {lines.map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
