import { act, fireEvent, render, screen } from '@testing-library/react';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Api } from '../../../../../labextension/src/lab/api.js';
import { DeploymentHost } from '../../../../../labextension/src/features/deployments/lab/deployment.js';
import { JobsView } from '../../../../../labextension/src/features/jobs/lab/JobsView.js';
import { JobsStore } from '../../../../../labextension/src/features/jobs/lab/store.js';
import { FileCopier } from '../../../../../labextension/src/features/hub/lab/fileCopier.js';
import { Hub, HubContext, type Shareable } from '../../../../../labextension/src/lab/spaces.js';
import { SpacesView } from '../../../../../labextension/src/features/hub/lab/SpacesView.js';
import { Live } from '../../../../../labextension/src/model/live.js';
import { ShareForm } from '../../../../../labextension/src/features/hub/lab/ShareForm.js';
import { DEPLOYMENT } from '../../../restSamples.js';

const OPERATOR = ['jobs:read', 'jobs:run', 'jobs:change', 'spaces:read', 'spaces:share'];
const JOB = {
  when: '',
  last_run: null,
  id: 'j1',
  name: 'weekly',
  target: 'weekly.ipynb',
  trigger: { kind: 'none' }
};
const FROM_ADA = { space: 'ada', to: 'ben', by: 'ada', may: 'look' };

/** By space, method and path. */
const ANSWERS: Record<string, unknown> = {
  ' GET me': { permissions: OPERATOR },
  ' GET spaces': {
    user: 'ben',
    reports: '/services/vgd/reports/',
    spaces: ['ben', '@plant'].map(name => ({ name, permissions: OPERATOR })),
    shared: [
      { ...FROM_ADA, kind: 'report', name: 'j9', title: 'sales', permissions: ['jobs:read'] },
      { ...FROM_ADA, kind: 'job', name: 'j1', permissions: ['jobs:read', 'jobs:change'] },
      { ...FROM_ADA, kind: 'job', name: 'j1', permissions: ['jobs:read', 'jobs:run'] },
      { ...FROM_ADA, kind: 'deployment', name: 'pumps', permissions: ['deployments:read'] }
    ]
  },
  ' GET jobs': { jobs: [] },
  ' GET jobs/form': { parameters: [] },
  'ada GET jobs': { jobs: [JOB] },
  'ada GET deployments': { deployments: [{ ...DEPLOYMENT, name: 'pumps' }] },
  '@plant GET me': { permissions: [...OPERATOR, 'secrets:change'] },
  '@plant GET jobs': { jobs: [{ ...JOB, id: 'j2', name: 'nightly' }] },
  '@plant GET shares': { shares: [{ id: 's1', kind: 'report', name: 'j2', to: 'eve' }] },
  '@plant GET plain-secrets': {
    secrets: [{ place: 'a notification', name: 'url', is_movable: true }]
  },
  '@plant GET hidden-values': { values: [] },
  '@plant POST plain-secrets': { secrets: [] }
};

let changes: unknown[];
const actions = {
  showCanvas: vi.fn(),
  shareForm: (thing: Shareable) => <ShareForm {...thing} />,
  showSpaces: vi.fn(),
  openFile: vi.fn(),
  copyToGroup: (_: string, path: string) => Promise.resolve(`ben/${path}`)
};

function apiOf(space: string, answers = ANSWERS): Api {
  const request = (method: string, path: readonly string[], body: unknown): Promise<unknown> => {
    const route = `${space} ${method} ${path.join('/')}`;
    if (method !== 'GET' && !path.includes('check')) changes.push([route, body]);
    if (route.endsWith('PUT deployments/pumps')) return Promise.resolve(DEPLOYMENT);
    const empty = route.endsWith('GET deployments') ? { deployments: [] } : undefined;
    return Promise.resolve(answers[route] ?? empty);
  };
  const inSpace = (other: string): Api => apiOf(other, answers);
  return {
    space,
    request,
    inSpace,
    socket: () => ({}),
    address: (path: string) => path
  } as unknown as Api;
}

const settle = (): Promise<void> =>
  act(async () => {
    await vi.advanceTimersByTimeAsync(0);
  });
const press = async (id: string): Promise<void> => {
  fireEvent.click(screen.getByTestId(id));
  await settle();
};
const enter = (id: string, value: string): void => {
  fireEvent.change(screen.getByTestId(id), { target: { value } });
};

async function showSpaces(): Promise<void> {
  const hub = new Hub(apiOf(''), actions);
  hub.show(true);
  render(<SpacesView hub={hub} />);
  await settle();
  await settle();
}

beforeEach(() => {
  vi.useFakeTimers();
  changes = [];
});
afterEach(() => {
  vi.useRealTimers();
});

describe('the panel of spaces', () => {
  it('offers of each shared thing what its shares allow, and no removing or sharing on', async () => {
    await showSpaces();
    const report = screen.getByTestId('shared-report-sales');
    expect(report.getAttribute('href')).toBe('/services/vgd/reports/ada/j9');
    await press('job-weekly-open');
    await press('deployment-pumps-open');
    for (const id of ['remove', 'page-share', 'start', 'stop']) {
      expect(screen.queryByTestId(id)).toBeNull();
    }
    expect(screen.getAllByTestId('change')).toHaveLength(1);
    await press('run-now');
    await press('watch');
    expect(changes).toEqual([['ada POST jobs/j1/runs', {}]]);
    expect(actions.showCanvas).toHaveBeenCalledWith(
      expect.objectContaining({ space: 'ada', kind: 'deployment', name: 'pumps' })
    );
  });

  it('lists the secrets in plain text before a job is shared, and moves them', async () => {
    await showSpaces();
    await press('job-nightly-open');
    await press('page-share');
    expect(document.body.textContent).not.toContain('plain text');
    enter('share-may', 'job edit');
    await settle();
    expect(document.body.textContent).toContain('will read them:\n• a notification: url');
    await press('share-move');
    expect(changes).toEqual([['@plant POST plain-secrets', undefined]]);
    expect(document.body.textContent).not.toContain('plain text');
  });

  it('shares a job of a group, in place of its report', async () => {
    await showSpaces();
    await press('job-nightly-open');
    await press('page-share');
    enter('share-to', ' eve ');
    enter('share-may', 'job run');
    await press('share-add');
    expect(changes).toEqual([
      ['@plant POST shares', { kind: 'job', name: 'j2', to: 'eve', may: 'run' }],
      ['@plant DELETE shares/s1', undefined]
    ]);
  });
});

describe('a group', () => {
  it('gets a job from the form, with a copy of its file', async () => {
    const store = new JobsStore(apiOf(''), vi.fn());
    store.show(true);
    store.schedule('weekly.ipynb');
    render(
      <HubContext.Provider value={new Hub(apiOf(''), actions)}>
        <JobsView store={store} />
      </HubContext.Provider>
    );
    await settle();
    enter('job-space', '@plant');
    await press('job-save');
    expect(changes).toEqual([
      ['@plant POST jobs', expect.objectContaining({ target: 'ben/weekly.ipynb' })]
    ]);
  });

  it('gets a notebook with its canvases, and a fetched file where it came from', async () => {
    const beside = ['pumps.canvas.json', 'other.canvas.json'].map(path => ({ path }));
    const get = (path: string): Promise<unknown> =>
      Promise.resolve({ content: path === '' ? beside : btoa('Flow("pumps")') });
    const copying = new FileCopier({ get } as never, apiOf(''));
    await copying.copyToGroup('@plant', 'ben', 'a.ipynb');
    await copying.copyToGroup('@plant', 'ben', '@plant/ada/b.csv');
    expect(changes.map(change => (change as string[])[0])).toEqual(
      ['ben/a.ipynb', 'ben/pumps.canvas.json', 'ada/b.csv'].map(path => `@plant PUT files/${path}`)
    );
  });
});

async function openCanvas(answers: Record<string, unknown>): Promise<DeploymentHost> {
  const host = new DeploymentHost({
    api: apiOf('', answers),
    live: new Live(show => {
      show();
    }),
    title: 'pumps',
    name: () => 'pumps',
    flow: () => [],
    isHidden: () => false,
    isEdited: () => false,
    onChange: vi.fn()
  });
  await host.connect();
  return host;
}

it('offers a viewer neither Deploy nor Schedule nor Stop on a canvas', async () => {
  const host = await openCanvas({ ' GET me': { permissions: ['deployments:read', 'jobs:read'] } });
  expect(host.capabilities).toMatchObject({ deploy: false, schedule: false, stop: false });
});

it('deploys to the same group after the page was loaded again, while one is in it', async () => {
  const permissions = ['deployments:change'];
  const outsider = { ' GET me': { permissions } };
  const member = { ...outsider, ' GET spaces': { spaces: [{ name: '@plant', permissions }] } };
  const deploy = async (answers: Record<string, unknown>, space?: string): Promise<void> => {
    (await openCanvas(answers)).placing.deploy({}, {}, space);
    await settle();
  };
  await deploy(member, '@plant');
  await deploy(member);
  await deploy(outsider);
  await deploy(member);
  expect(changes).toMatchObject(
    ['@plant', '@plant', '', ''].map(space => [`${space} PUT deployments/pumps`, {}])
  );
});
