/** The Revisions page of a deployment: outcomes, metrics and rollback, newest first. */

import { useEffect, useState, type JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { momentText, durationText } from '../../../model/time.js';
import { countText, shareText, UNKNOWN } from '../../../model/quantities.js';
import { reasonOf } from '../../../model/reason.js';
import { useCluster, useClusterStore, type PageProps } from './store.js';
import { ownerOf } from '../../../model/spaces.js';

export function Revisions({ deployment, change }: PageProps): JSX.Element {
  const { name, revision: newest, state } = deployment;
  const { api } = useClusterStore();
  const { mayChange } = useCluster();
  const rolling = Boolean(deployment.rollout);
  const [history, setHistory] = useState<Rest.History | null>(null);
  const [failure, setFailure] = useState('');
  useEffect(() => {
    let isCanceled = false;
    api.request('GET', ['deployments', name, 'history']).then(
      answer => {
        if (!isCanceled) setHistory(answer as Rest.History);
      },
      (error: unknown) => {
        if (!isCanceled) setFailure(reasonOf(error));
      }
    );
    return () => {
      isCanceled = true;
    };
  }, [api, name, newest, state, rolling]);
  if (failure) return <p className="vgd-side-reason">{failure}</p>;
  return (
    <>
      {history ? <Figures figures={history.figures} /> : null}
      <ol className="vgd-side-revisions" aria-label={`Revisions of ${name}, newest first`}>
        {history?.revisions.toReversed().map(outcome => {
          const {
            revision: number,
            owner,
            created,
            verdict,
            failed,
            text,
            promoted_from: promotedFrom
          } = outcome;
          const up =
            outcome.availability === null
              ? ''
              : ` Availability: ${shareText(outcome.availability, 2)}.`;
          return (
            <li key={number} data-failed={failed} data-testid={`revision-${number}`}>
              <b>{number}</b>
              <span>
                {[ownerOf(owner), momentText(created * 1000)].filter(Boolean).join(' · ')}
              </span>
              {number === newest ? (
                <em>latest</em>
              ) : mayChange && !rolling ? (
                <button
                  type="button"
                  aria-label={`Restore revision ${number}`}
                  disabled={change.busy}
                  data-testid={`rollback-${number}`}
                  onClick={() => {
                    change.ask('POST', ['deployments', name, 'rollback'], {
                      revision: number,
                      confirm: []
                    });
                  }}
                >
                  Restore
                </button>
              ) : null}
              <p>
                {promotedFrom ? `Promoted from ${promotedFrom}. ` : ''}
                {text ||
                  (verdict === 'judging'
                    ? 'Evaluation in progress.'
                    : 'Deployed immediately, without evaluation.')}
                {up}
              </p>
            </li>
          );
        })}
      </ol>
    </>
  );
}

function Figures({ figures }: { readonly figures: Rest.HistoryFigures }): JSX.Element {
  const mttr = figures.mttr_s;
  const rows = [
    ['Availability', shareText(figures.availability, 2)],
    ['Time to recovery', mttr === null ? UNKNOWN : durationText(mttr)],
    ['Change failure rate', shareText(figures.change_failure_rate)],
    ['Deployments', `${countText(figures.deployments_per_day)} per day`]
  ];
  return (
    <dl className="vgd-side-figures" title={`Last ${figures.days} days`} data-testid="figures">
      {rows.map(([title, text]) => (
        <div key={title}>
          <dt>{title}</dt>
          <dd>{text}</dd>
        </div>
      ))}
    </dl>
  );
}
