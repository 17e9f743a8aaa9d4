/** A deployment in the sidebar, with its state, actions, partitions, log and revisions. */

import type { JSX } from 'react';
import { stepsText } from '../../../canvas/overlay/format.js';
import { UrlList } from '../canvas/UrlList.js';
import { isRunning, questionsText, rateOf, type Deployment } from '../model/cluster.js';
import { Item } from '../../../lab/sidebar/Item.js';
import { Pages } from '../../../lab/sidebar/Pages.js';
import { RemoveButton } from '../../../lab/sidebar/RemoveButton.js';
import { useHub, useSharePage } from '../../../lab/spaces.js';
import { MessageHistory } from '../../history/lab/api.js';
import { Access } from './Access.js';
import { LogLines } from './LogLines.js';
import { Partitions } from './Partitions.js';
import { PromotionForm } from './PromotionForm.js';
import { Revisions } from './Revisions.js';
import { RolloutProgress } from './RolloutProgress.js';
import { useCluster, useClusterStore, type PageProps } from './store.js';
import { RequestError } from '../../../lab/sidebar/RequestError.js';
import { useChange } from '../../../lab/sidebar/useChange.js';

export function DeploymentItem({ deployment }: { readonly deployment: Deployment }): JSX.Element {
  const { permissions } = useCluster();
  const { name, state, revision, worker, owner, problems, rollout, health } = deployment;
  const store = useClusterStore();
  const change = useChange(store);
  const sharePage = useSharePage(store, 'deployment', name, permissions);
  const { sandbox } = deployment;
  const unhealthy = health?.state === 'unhealthy' ? `Unhealthy: ${health.text}.` : '';
  // the overview's reason is that of `vgd top`
  const reason = deployment.overview?.reason ?? (deployment.reason || unhealthy);
  const questions = questionsText(deployment);
  const about = [
    worker ? `on ${worker}` : '',
    `revision ${revision}`,
    sandbox?.enabled ? 'sandboxed' : '',
    owner
  ];
  return (
    <Item
      name={name}
      state={state}
      figure={isRunning(state) ? stepsText(rateOf(deployment)) : ''}
      about={about
        .filter(Boolean)
        .map(text => ` · ${text}`)
        .join('')}
      reason={reason === rollout?.text ? '' : reason} // the rollout's progress shows its text
      below={
        rollout ? (
          <RolloutProgress deployment={deployment} change={change} rollout={rollout} />
        ) : null
      }
      after={
        questions ? (
          <p className="vgd-side-reason" data-testid="waiting-questions">
            {questions}
          </p>
        ) : null
      }
      testId={`deployment-${name}`}
    >
      {problems.map(({ text }) => (
        <p key={text} className="vgd-side-reason">
          {text}
        </p>
      ))}
      <UrlList of={deployment} />
      <Actions deployment={deployment} change={change} />
      <RequestError {...change} />
      <Pages
        of={name}
        pages={[
          ['parts', 'Partitions', () => <Partitions deployment={deployment} change={change} />],
          ['log', 'Log', () => <LogLines deployment={deployment} change={change} />],
          ['messages', 'Messages', () => <MessageHistory store={store} name={name} />],
          ['revisions', 'Revisions', () => <Revisions deployment={deployment} change={change} />],
          ...(sandbox ? [['access', 'Access', () => <Access sandbox={sandbox} />] as const] : []),
          ...(permissions.has('deployments:promote')
            ? [
                [
                  'promote',
                  'Stage',
                  () => <PromotionForm deployment={deployment} change={change} />
                ] as const
              ]
            : []),
          ...sharePage
        ]}
      />
    </Item>
  );
}

function Actions({ deployment, change }: PageProps): JSX.Element | null {
  const { name } = deployment;
  const shouldRun = deployment.desired === 'running';
  const { mayChange, permissions } = useCluster();
  const { space } = useClusterStore().api;
  const hub = useHub();
  const path = ['deployments', name];
  const watch =
    hub && space ? (
      <button
        type="button"
        data-testid="watch"
        onClick={() => {
          hub.actions.showCanvas({ space, kind: 'deployment', name, permissions });
        }}
      >
        Watch live
      </button>
    ) : null;
  const run = permissions.has('deployments:run') ? (
    <button
      type="button"
      disabled={change.busy}
      data-testid={shouldRun ? 'stop' : 'start'}
      onClick={() => {
        change.ask('POST', [...path, shouldRun ? 'stop' : 'start']);
      }}
    >
      {shouldRun ? 'Stop' : 'Start'}
    </button>
  ) : null;
  if (!mayChange) {
    return (watch ?? run) ? (
      <div className="vgd-side-actions">
        {watch}
        {run}
      </div>
    ) : null;
  }
  return (
    <RemoveButton
      name={name}
      question="Stop this deployment and delete its revisions and log?"
      busy={change.busy}
      onRemove={() => {
        change.ask('DELETE', path);
      }}
    >
      {watch}
      {run}
    </RemoveButton>
  );
}
