import { afterEach, expect, test, vi } from 'vitest';
import type { Api } from '../../../../../labextension/src/lab/api.js';
import { DeploymentHost } from '../../../../../labextension/src/features/deployments/lab/deployment.js';
import { FileWatch } from '../../../../../labextension/src/lab/fileWatch.js';
import { Live } from '../../../../../labextension/src/model/live.js';
import { DEPLOYMENT } from '../../../restSamples.js';

type Answer = (value: unknown) => Promise<void>;

/** A server that answers each request when the test says so. */
function slowServer(): { readonly ask: () => Promise<unknown>; readonly answers: Answer[] } {
  const answers: Answer[] = [];
  const ask = (): Promise<unknown> =>
    new Promise(resolve => {
      answers.push(async value => {
        resolve(value);
        await vi.advanceTimersByTimeAsync(0);
      });
    });
  vi.useFakeTimers();
  return { ask, answers };
}

const newLive = (): Live =>
  new Live(callback => {
    callback();
  });

const plant = (state: string): object => ({ ...DEPLOYMENT, state });
const listing = (state: string): object => ({ deployments: [plant(state)] });

async function deployed(): Promise<{ host: DeploymentHost; live: Live; answers: Answer[] }> {
  const { ask, answers } = slowServer();
  const api = { request: ask, inSpace: () => api, socket: () => ({}), address: () => '' };
  const live = newLive();
  const host = new DeploymentHost({
    api: api as unknown as Api,
    live,
    title: 'plant',
    name: () => 'plant',
    flow: () => [],
    visit: { space: '', permissions: new Set(['deployments:read']) },
    isHidden: () => false,
    isEdited: () => false,
    onChange: () => undefined
  });
  void host.connect();
  await vi.advanceTimersByTimeAsync(0);
  await answers.pop()?.(listing('stopped'));
  return { host, live, answers };
}

afterEach(() => {
  vi.useRealTimers();
});

test('a look at a deployment that a later one has overtaken is not shown', async () => {
  const { host, live, answers } = await deployed();
  void host.refresh();
  void host.refresh();
  await answers[1]?.(listing('running'));
  await answers[0]?.(listing('starting'));
  expect(live.state().message).toBe('Running · revision 1');
});

test('a late answer to Deploy is not the last word on the deployment', async () => {
  const { host, live, answers } = await deployed();
  host.deploy();
  void host.refresh();
  await answers[1]?.(listing('running'));
  await answers[0]?.(plant('starting'));
  await answers[2]?.(listing('running'));
  expect(live.state().message).toBe('Running · revision 1');
});

test('a save merges a file that changed after the look that is under way', async () => {
  const { ask, answers } = slowServer();
  const [before, after] = ['2026-01-01T12:00:00Z', '2026-01-01T12:00:09Z'];
  const done: string[] = [];
  const context = {
    model: { toString: () => '[]' },
    contentsModel: { last_modified: before },
    saveState: { connect: vi.fn(), disconnect: vi.fn() },
    revert: () => done.push('read'),
    save: () => done.push('saved')
  };
  const watch = new FileWatch(context as never, { get: ask } as never, newLive());
  await vi.advanceTimersToNextTimerAsync();
  context.save();
  await answers[0]?.({ last_modified: before });
  await answers[1]?.({ last_modified: after });
  watch.end();
  expect(done).toEqual(['read', 'saved']);
});
