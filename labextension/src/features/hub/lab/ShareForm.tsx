/** The Share form of a job, deployment or flow: lists, adds and revokes shares. */

import {
  useCallback,
  useEffect,
  useId,
  useReducer,
  useState,
  type FormEvent,
  type JSX
} from 'react';
import type * as Rest from '../../../generated/rest.js';
import { Icon } from '../../../canvas/icons.js';
import { reasonOf } from '../../../model/reason.js';
import { groupsWith, withPermissions, type Share } from '../../../model/spaces.js';
import type { Hub, Shareable } from '../../../lab/spaces.js';
import { HiddenValues } from './HiddenValues.js';

type Kind = Shareable['kind'];

/** A share's kind and level, its label, the permission needed to grant it, and a description. */
type Level = readonly [value: string, words: string, needs: string, about: string];

/** The kinds that share only an item's results, each with the kind of that item. */
const OWNERS: Partial<Record<Share['kind'], Kind>> = { report: 'job', page: 'deployment' };

const RUNS_CODE = 'Their code will run with access to this space’s files and secrets.';

const LEVELS: Readonly<Record<Kind, readonly Level[]>> = {
  job: [
    ['report look', 'view the report', 'jobs:read', 'View the report only, without code or logs.'],
    ['job look', 'view', 'jobs:read', 'View runs, logs, and reports.'],
    ['job run', 'run', 'jobs:run', 'Also run, cancel, and pause the job.'],
    ['job edit', 'edit', 'jobs:change', 'Also change the schedule, parameters, and notifications.']
  ],
  deployment: [
    [
      'deployment look',
      'view',
      'deployments:read',
      'View the live deployment, its messages, and its log.'
    ],
    [
      'deployment run',
      'run',
      'deployments:run',
      'Also start and stop the deployment, and send messages to it.'
    ],
    ['deployment edit', 'edit', 'deployments:change', `Also deploy changes. ${RUNS_CODE}`],
    ['page look', 'view its pages', 'deployments:read', 'Only open its live reports.'],
    [
      'page run',
      'use its pages and forms',
      'deployments:run',
      'Only open its live reports and submit its forms.'
    ]
  ],
  flow: [
    ['flow look', 'view', 'flows:read', 'Open the file.'],
    ['flow run', 'run', 'deployments:run', 'Also view, start, and stop its deployment.'],
    ['flow edit', 'edit', 'deployments:change', `Also save and deploy it. ${RUNS_CODE}`]
  ]
};

export function ShareForm(props: Shareable): JSX.Element {
  const { hub, space, kind, name, permissions } = props;
  const id = useId();
  const levels = LEVELS[kind].filter(([, , needs]) => permissions.has(needs));
  const [to, setTo] = useState('');
  const [level, setLevel] = useState(levels[0]?.[0] ?? '');
  const { shares, refused, change } = useShares(hub, space);
  const own = shares?.filter(
    share => share.name === name && (OWNERS[share.kind] ?? share.kind) === kind
  );
  const unconfirmed = own?.filter(share => !share.is_confirmed) ?? [];
  // moving or releasing a value changes the other list, which is then loaded again
  const [moves, countMove] = useReducer((count: number) => count + 1, 0);
  const [releases, countRelease] = useReducer((count: number) => count + 1, 0);
  const add = async (event: FormEvent): Promise<void> => {
    event.preventDefault();
    const [sharedAs, may] = level.split(' ');
    const receiver = to.trim();
    // a job and its report share one row, so a share of the other kind is replaced
    const replaced = own?.filter(share => share.to === receiver && share.kind !== sharedAs) ?? [];
    const plan = { kind: sharedAs, name, to: receiver, may };
    if (await change(plan, replaced)) setTo('');
  };
  return (
    <div className="vgd-share" data-testid="share-form">
      <ul aria-label="Shared with">
        {own?.map(share => (
          <li key={share.id} data-testid={`share-${share.to}`}>
            <b>{share.to}</b>
            <span>can {accessText(share)}</span>
            <button
              type="button"
              aria-label={`Remove access for ${share.to}`}
              title="Remove access"
              data-testid="share-withdraw"
              onClick={() => void change(null, [share])}
            >
              <Icon name="close" size={11} />
            </button>
          </li>
        ))}
      </ul>
      {own?.length === 0 ? <p>Not shared with anyone.</p> : null}
      {unconfirmed.length > 0 ? (
        <div className="vgd-share-secrets">
          <p>
            This was shared with {unconfirmed.map(share => share.to).join(', ')} before an upgrade.
            Until you confirm, they see neither released values nor data that looks random, such as
            IDs.
          </p>
          <button
            type="button"
            data-testid="share-confirm"
            onClick={() => void change(null, [], unconfirmed)}
          >
            Confirm
          </button>
        </div>
      ) : null}
      <form onSubmit={event => void add(event)}>
        <input
          value={to}
          list={id}
          placeholder="Username or @group"
          aria-label="Share with"
          spellCheck={false}
          data-testid="share-to"
          onChange={event => {
            setTo(event.target.value);
          }}
        />
        <datalist id={id}>
          {groupsWith(hub.getSnapshot(), 'spaces:read')
            .filter(group => group !== space && group !== '@shared')
            .map(group => (
              <option key={group} value={group} />
            ))}
        </datalist>
        <select
          value={level}
          aria-label="Permission"
          data-testid="share-may"
          onChange={event => {
            setLevel(event.target.value);
          }}
        >
          {levels.map(([value, words]) => (
            <option key={value} value={value}>
              can {words}
            </option>
          ))}
        </select>
        <button type="submit" disabled={to.trim() === ''} data-testid="share-add">
          Share
        </button>
      </form>
      <p>
        {levels.find(([value]) => value === level)?.[3]}
        {level.endsWith('look') ? '' : ' Their role must also allow this.'}
      </p>
      {permissions.has(`${kind}s:change`) && !level.endsWith('edit') ? (
        <HiddenValues
          key={moves}
          {...props}
          isReport={level === 'report look' && !own?.some(share => share.kind === 'job')}
          onChanged={countRelease}
        />
      ) : null}
      {level === 'report look' ? null : (
        <PlainSecrets
          {...props}
          releases={releases}
          isRead={level.endsWith('edit')}
          onMoved={countMove}
        />
      )}
      {refused ? (
        <p className="vgd-side-reason" role="alert" data-testid="share-refused">
          {refused}
        </p>
      ) : null}
    </div>
  );
}

/** Lists the item's secrets in plain text, and offers to move them to the secret store. */
function PlainSecrets(
  props: Shareable & {
    readonly isRead: boolean;
    readonly releases: number;
    readonly onMoved: () => void;
  }
): JSX.Element {
  const { hub, space, kind, name, permissions, isRead, releases, onMoved } = props;
  const [secrets, setSecrets] = useState<Rest.Responses['listPlainSecrets']['secrets']>([]);
  const [failure, setFailure] = useState('');
  const ask = useCallback(
    async (method: 'GET' | 'POST') => {
      try {
        const api = hub.home.inSpace(space);
        const answer = await api.request(method, ['plain-secrets'], undefined, { kind, name });
        setSecrets((answer as Rest.Responses['listPlainSecrets']).secrets);
        setFailure('');
      } catch (error) {
        setFailure(reasonOf(error));
      }
    },
    [hub, space, kind, name]
  );
  useEffect(() => void ask('GET'), [ask, releases]);
  const rows = secrets.map(each => `\n• ${each.place}: ${each.name}`).join('');
  const risk = isRead
    ? 'Recipients who can edit will read them'
    : 'Recipients will see [secret] instead, unless the code encodes or splits them';
  return (
    <div className="vgd-share-secrets" role="alert" data-testid="share-secrets">
      {rows ? <p>{`This ${kind} has secrets in plain text. ${risk}:${rows}`}</p> : null}
      {secrets.some(each => each.is_movable) && permissions.has('secrets:change') ? (
        <button
          type="button"
          data-testid="share-move"
          onClick={() => void ask('POST').then(onMoved)}
        >
          Move to the secret store
        </button>
      ) : null}
      {secrets.some(each => !each.is_movable) ? (
        <p>
          To move a secret out of a notebook, store it with <code>vgd secret set NAME</code> and
          replace it in the code with <code>vgd_kernel.secret("NAME")</code>.
        </p>
      ) : null}
      {failure ? <p className="vgd-side-reason">{failure}</p> : null}
    </div>
  );
}

function accessText({ kind, may }: Share): string {
  if (kind === 'page') return may === 'look' ? 'view its pages' : 'use its pages and forms';
  if (may !== 'look') return may;
  return kind === 'report' ? 'view the report' : 'view';
}

interface Shares {
  /** Null before the server has answered. */
  readonly shares: readonly Share[] | null;
  readonly refused: string;
  /** Adds a share, and revokes or confirms others. Returns whether that succeeded. */
  readonly change: (
    plan: object | null,
    withdrawn: readonly Share[],
    confirmed?: readonly Share[]
  ) => Promise<boolean>;
}

function useShares(hub: Hub, space: string): Shares {
  const [shares, setShares] = useState<readonly Share[] | null>(null);
  const [refused, setRefused] = useState('');
  const change = useCallback<Shares['change']>(
    async (plan, withdrawn, confirmed = []) => {
      const api = hub.home.inSpace(space);
      try {
        if (plan) await api.request('POST', ['shares'], plan);
        await Promise.all(withdrawn.map(({ id }) => api.request('DELETE', ['shares', id])));
        await Promise.all(
          confirmed.map(({ id }) => api.request('POST', ['shares', id, 'confirmation']))
        );
        const answer = await api.request('GET', ['shares']);
        setShares((answer as Rest.Responses['listShares']).shares.map(withPermissions));
        setRefused('');
        return true;
      } catch (error) {
        setRefused(reasonOf(error));
        return false;
      }
    },
    [hub, space]
  );
  useEffect(() => {
    void change(null, []);
  }, [change]);
  return { shares, refused, change };
}
