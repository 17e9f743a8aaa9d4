/** How a deployment's revisions did, newest first; each older one can be deployed again. */

import { useEffect, useState, type JSX } from 'react';
import { momentText, spanText } from '../../../model/moment.js';
import { countText, shareText, UNKNOWN } from '../../../model/quantities.js';
import { fieldsOf, numberOrNull } from '../../../model/entry.js';
import { parseOutcomes } from '../model/outcomes.js';
import { reasonOf } from '../../../model/reason.js';
import { useCluster, useClusterStore, type PageProps } from './store.js';

export function Revisions({ deployment, change }: PageProps): JSX.Element {
  const { name, revision: newest, state } = deployment;
  const { api } = useClusterStore();
  const { mayChange, standings } = useCluster();
  const rolling = Boolean(standings.get(name)?.rollout);
  const [history, setHistory] = useState<unknown>(null);
  const [failure, setFailure] = useState('');
  useEffect(() => {
    let over = false;
    api.request('GET', ['deployments', name, 'history']).then(
      answer => {
        if (!over) setHistory(answer);
      },
      (error: unknown) => {
        if (!over) setFailure(reasonOf(error));
      }
    );
    return () => {
      over = true;
    };
  }, [api, name, newest, state, rolling]);
  if (failure) return <p className="vgd-side-reason">{failure}</p>;
  return (
    <>
      {history ? <Figures figures={fieldsOf(fieldsOf(history)['figures'])} /> : null}
      <ol className="vgd-side-revisions" aria-label={`Revisions of ${name}, newest first`}>
        {parseOutcomes(history).map(outcome => {
          const { number, owner, created, verdict, failed, text, promotedFrom } = outcome;
          const up =
            outcome.availability === null
              ? ''
              : ` Availability: ${shareText(outcome.availability, 2)}.`;
          return (
            <li key={number} data-failed={failed} data-testid={`revision-${number}`}>
              <b>{number}</b>
              <span>{[owner, momentText(created)].filter(Boolean).join(' · ')}</span>
              {number === newest ? (
                <em>newest</em>
              ) : mayChange && !rolling ? (
                <button
                  type="button"
                  aria-label={`Roll back to revision ${number}`}
                  disabled={change.busy}
                  data-testid={`rollback-${number}`}
                  onClick={() => {
                    change.ask('POST', ['deployments', name, 'rollback'], { revision: number });
                  }}
                >
                  Roll back
                </button>
              ) : null}
              <p>
                {promotedFrom ? `Promoted from ${promotedFrom}. ` : ''}
                {text ||
                  (verdict === 'judging' ? 'Being judged.' : 'Deployed at once, not judged.')}
                {up}
              </p>
            </li>
          );
        })}
      </ol>
    </>
  );
}

function Figures({
  figures
}: {
  readonly figures: Readonly<Record<string, unknown>>;
}): JSX.Element {
  const figure = (key: string): number | null => numberOrNull(figures[key]);
  const mttr = figure('mttr_s');
  const rows = [
    ['Availability', shareText(figure('availability'), 2)],
    ['Time to recover', mttr === null ? UNKNOWN : spanText(mttr)],
    ['Failed changes', shareText(figure('change_failure_rate'))],
    ['Deployments', `${countText(figure('deployments_per_day'))} a day`]
  ];
  return (
    <dl
      className="vgd-side-figures"
      title={`The last ${figure('days')} days`}
      data-testid="figures"
    >
      {rows.map(([title, text]) => (
        <div key={title}>
          <dt>{title}</dt>
          <dd>{text}</dd>
        </div>
      ))}
    </dl>
  );
}
