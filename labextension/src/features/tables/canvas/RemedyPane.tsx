/** The buttons below a step's error: one for the rows that have caused it, and one for each remedy. */

import { useState, type JSX, type ReactNode } from 'react';
import { useEditor, useSnapshot } from '../../../canvas/context.js';
import { useIsLocal } from '../../../canvas/data/useRowViews.js';
import { afterDone } from '../../../canvas/form/openForms.js';
import type { FailureProps } from '../../../canvas/slots.js';
import { useAnswer } from '../../../canvas/watch/requests.js';
import { counted } from '../../../model/nodeData.js';
import { builtinType } from '../../../model/palette.js';
import { upstreamOf } from '../../../model/senders.js';
import type { Refusal, Remedy } from '../model/remedies.js';
import { applyRemedy } from './applyRemedy.js';

/** For a node that has failed in a run. */
export function RemedyPane({ node, entry, isStale }: FailureProps): JSX.Element | null {
  const { ui } = useEditor();
  const { value } = useAnswer(useIsLocal() ? 'data.refusal' : '', { node }, 0);
  const refusal = value as unknown as Refusal | null;
  if (!refusal) return null;
  return (
    <Remedies id={entry.id} {...{ refusal, isStale }}>
      {refusal.rows > 0 ? (
        <button
          type="button"
          className="vgd-button"
          data-testid="refused-rows"
          onClick={() => {
            ui.set({ rows: { node, title: 'Bad rows', view: { kind: 'refused' } } });
          }}
        >
          Show {counted(refusal.rows, 'row')}
        </button>
      ) : null}
    </Remedies>
  );
}

export function Remedies(props: {
  /** The failed node's ID on the canvas. */
  readonly id: string;
  readonly refusal: Refusal;
  /** The flow has changed since, so a remedy may no longer fit. */
  readonly isStale: boolean;
  readonly children?: ReactNode;
}): JSX.Element {
  const { id, refusal, isStale, children } = props;
  const { host, palette, scope, store } = useEditor();
  const { byId } = useSnapshot(store);
  const types = upstreamOf(id, byId).map(each => builtinType(palette, byId.get(each)?.type ?? ''));
  const remedies = refusal.remedies.filter(({ upstream }) => !upstream || types.includes(upstream));
  const [isApplying, setApplying] = useState(false);
  const choose = (remedy: Remedy): void => {
    afterDone(scope(), () => {
      setApplying(true);
      scope().ui.set({ rows: null });
      void applyRemedy(scope(), id, remedy, refusal).finally(() => {
        setApplying(false);
      });
    });
  };
  return (
    <div className="vgd-remedies" role="group" aria-label="Remedies">
      {children}
      {(host.readOnly ? [] : remedies).map(remedy => (
        <button
          key={remedy.label}
          type="button"
          className="vgd-button"
          title={remedy.code}
          data-testid="remedy"
          disabled={isStale || isApplying}
          onClick={() => {
            choose(remedy);
          }}
        >
          {remedy.label}
        </button>
      ))}
    </div>
  );
}
