/** The form that previews the differences from a stage and promotes a deployment to it. */

import { useEffect, useState, type JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { reasonOf } from '../../../model/reason.js';
import { STRATEGIES, strategiesFor } from '../model/rollout.js';
import { useCluster, useClusterStore, type PageProps } from './store.js';
import { isObject } from '../../../model/entry.js';

type Promotion = Rest.Responses['previewPromotion'];

/** Debounce delay for the preview request. */
const TYPING_MS = 300;

export function PromotionForm({ deployment, change }: PageProps): JSX.Element {
  const { name, revision } = deployment;
  const { api } = useClusterStore();
  const { deployments } = useCluster();
  const [to, setTo] = useState('production');
  const [environment, setEnvironment] = useState<Readonly<Record<string, string>>>({});
  const [chosen, setRollout] = useState('');
  const [shown, setShown] = useState<{ to: string; promotion: Promotion } | null>(null);
  const [failure, setFailure] = useState('');
  const promotion = shown?.to === to && !failure ? shown.promotion : null;
  const staged = deployments.find(it => it.name === promotion?.target)?.revision;
  const strategies = strategiesFor(
    deployments.some(it => it.name === promotion?.target && it.devices)
  );
  const rollout = strategies.find(id => id === chosen) ?? strategies[0];
  const rolling = deployments.some(it => [name, promotion?.target].includes(it.name) && it.rollout);
  useEffect(() => {
    let isCanceled = false;
    const timer = setTimeout(() => {
      api.request('POST', ['deployments', name, 'promotion', 'preview'], { to, environment }).then(
        answer => {
          if (isCanceled) return;
          setShown({ to, promotion: answer as Promotion });
          setFailure('');
        },
        (error: unknown) => {
          if (!isCanceled) setFailure(reasonOf(error));
        }
      );
    }, TYPING_MS);
    return () => {
      isCanceled = true;
      clearTimeout(timer);
    };
  }, [api, name, revision, staged, rolling, to, environment]);
  return (
    <div className="vgd-side-promotion" data-testid="promotion">
      <label>
        Stage
        <input
          value={to}
          spellCheck={false}
          data-testid="promote-to"
          onChange={event => {
            setTo(event.target.value);
            setEnvironment({});
          }}
        />
      </label>
      {Object.entries(promotion?.values ?? {}).map(([key, status]) => (
        <label key={key}>
          {key}
          <input
            value={environment[key] ?? ''}
            placeholder={status === 'missing' ? 'not set in the target' : 'unchanged'}
            spellCheck={false}
            onChange={event => {
              const typed = Object.entries({ ...environment, [key]: event.target.value });
              setEnvironment(Object.fromEntries(typed.filter(([, text]) => text)));
            }}
          />
        </label>
      ))}
      <label>
        Rollout
        <select
          value={rollout}
          onChange={event => {
            setRollout(event.target.value);
          }}
        >
          {strategies.map(id => (
            <option key={id} value={id}>
              {STRATEGIES[id][0]}
            </option>
          ))}
        </select>
      </label>
      {promotion ? <Differences promotion={promotion} /> : null}
      {[failure, ...(promotion?.obstacles ?? [])].filter(Boolean).map(text => (
        <p key={text} className="vgd-side-reason">
          {text}
        </p>
      ))}
      <div className="vgd-side-actions">
        <button
          type="button"
          disabled={change.busy || !promotion || promotion.obstacles.length > 0}
          data-testid="promote"
          onClick={() => {
            const body = { to, environment, rollout, revision: promotion?.revision, confirm: [] };
            change.ask('POST', ['deployments', name, 'promotion'], body);
          }}
        >
          Promote revision {promotion?.revision ?? revision}
        </button>
      </div>
    </div>
  );
}

function Differences({ promotion }: { readonly promotion: Promotion }): JSX.Element {
  const { target, target_revision: targetRevision, changes } = promotion;
  const placement = pairsOf(promotion.placement.target).join(', ');
  const secrets = Object.entries(promotion.secrets).map(
    ([place, names]) => `${names.join(', ')} of ${place}`
  );
  return (
    <>
      <p>
        <b>{target}</b> {targetRevision === null ? 'is new' : `is at revision ${targetRevision}`}{' '}
        and runs {placement ? `with ${placement}` : 'on any worker'}.
        {secrets.length > 0 ? ` Secrets: ${secrets.join('; ')}.` : ''}
      </p>
      <pre tabIndex={0} role="group" aria-label="Changes" data-testid="promotion-changes">
        {changes.join('\n') || 'The flows are identical.'}
      </pre>
    </>
  );
}

function pairsOf(values: Readonly<Record<string, unknown>>): string[] {
  return Object.entries(values).flatMap(([key, part]) =>
    isObject(part) ? pairsOf(part) : [`${key} = ${JSON.stringify(part)}`]
  );
}
