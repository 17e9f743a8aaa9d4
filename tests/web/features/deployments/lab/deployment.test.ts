import { expect, test, vi } from 'vitest';
import { ApiError, type Api } from '../../../../../labextension/src/lab/api.js';
import { DeploymentHost } from '../../../../../labextension/src/features/deployments/lab/deployment.js';
import { Live } from '../../../../../labextension/src/model/live.js';
import { DEPLOYMENT } from '../../../restSamples.js';

const HARM = { field: 'confirm', consent: 'dead-letter', text: 'This moves 3 open questions.' };

/** A canvas of a running deployment, whose server wants consent for every deploy. */
async function running() {
  const plant = { ...DEPLOYMENT, state: 'running', desired: 'running' };
  const confirmed: string[][] = [];
  const socket = { onclose: () => undefined, onmessage: vi.fn(), close: vi.fn() };
  const request = (method: string, _: unknown, body: { confirm: string[] }): Promise<unknown> => {
    if (method === 'GET') return Promise.resolve({ deployments: [plant] });
    confirmed.push(body.confirm);
    if (body.confirm.includes(HARM.consent)) return Promise.resolve(plant);
    return Promise.reject(new ApiError('Nothing was changed.', 409, [HARM]));
  };
  const api = { request, inSpace: () => api, socket: () => socket, address: () => '' };
  const live = new Live(callback => {
    callback();
  });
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
  await host.connect();
  const receive = (frame: object): void => {
    socket.onmessage({ data: JSON.stringify(frame) });
  };
  return { host, live, socket, confirmed, receive };
}

test('a deploy that would do harm asks first, and is repeated with the consent', async () => {
  const { host, live, confirmed } = await running();
  host.deploy();
  await vi.waitFor(() => {
    expect(live.notice()?.message).toBe(HARM.text);
  });
  live.notice()?.offer?.run();
  expect(confirmed).toEqual([[], ['dead-letter']]);
});

test('the flow of an unreachable server is not shown as running', async () => {
  const { host, live, socket, receive } = await running();
  socket.onclose();
  expect(live.state()).toMatchObject({
    waits: true,
    message: 'Unknown · the server is unreachable'
  });
  expect(live.banner()).toContain('may not be running');
  receive({ kind: 'state' });
  await vi.waitFor(() => {
    expect(live.state().message).toBe('Running · revision 1');
  });
  host.disconnect();
});

test('a new revision clears the failures of the old one', async () => {
  const { live, receive } = await running();
  receive({ kind: 'live', nodes: { step: { received: 1, sent: [0], errors: 1 } }, events: [] });
  expect([...live.failures().keys()]).toEqual(['step']);
  receive({ kind: 'live', nodes: {}, events: [], revised: true });
  expect(live.failures().size).toBe(0);
});
