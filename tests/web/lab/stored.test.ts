/**
 * What commit 9f3c9dd7 left in `localStorage` is still used. The strings are that commit's: if a
 * test fails, add a migration. Drafts of forms are in `canvas/drafts.test.tsx`.
 */

import { YNotebook } from '@jupyter/ydoc';
import { PageConfig } from '@jupyterlab/coreutils';
import type { DocumentRegistry } from '@jupyterlab/docregistry';
import { Signal } from '@lumino/signaling';
import { act, renderHook } from '@testing-library/react';
import { describe, expect, it, vi } from 'vitest';
import { noteUsed, usePreferences } from '../../../labextension/src/canvas/palette/preferences.js';
import { AdminClient } from '../../../labextension/src/features/nodered/widget/editor/client.js';
import { storeChanges } from '../../../labextension/src/lab/cell/changes.js';

describe('unsaved canvas changes of a cell', () => {
  const KEY = 'vgd.unsaved-canvases http://localhost/user/ada/plant/Zähler.ipynb';
  const MODIFIED = '2026-09-21T14:13:20.000000Z';
  const RECORD =
    '{"format":2,"key":"38b4c52df774","revision":1798513504838,"cell":"cell",' +
    '"source":"075b82a3a9f6","index":0,"flow":"drawn",' +
    '"edits":[{"id":"in","code":{"topic":"coded"},"canvas":{"topic":"drawn"}}],' +
    '"code":[["tab","tab","drawn","b1b4c7aa"],["in","inject","","76255a8d"]]}';
  const STORED = `{"modified":"${MODIFIED}","records":[${RECORD}]}`;
  const record = JSON.parse(RECORD) as object;

  async function open(modified: string) {
    PageConfig.setOption('baseUrl', 'http://localhost/user/ada/');
    const model = { sharedModel: YNotebook.create(), dirty: false };
    const iopubMessage = new Signal<object, object>({});
    const context = {
      model,
      path: 'plant/Zähler.ipynb',
      contentsModel: { last_modified: modified },
      ready: Promise.resolve(),
      fileChanged: new Signal({}),
      pathChanged: new Signal({}),
      sessionContext: { session: { id: 's' }, kernelChanged: new Signal({}), iopubMessage }
    };
    storeChanges(context as unknown as DocumentRegistry.Context);
    await context.ready;
    const receive = (next: object): void => {
      iopubMessage.emit({
        header: { msg_type: 'comm_msg' },
        content: { comm_id: 'vgd.changes', data: { session: 's', record: next } }
      });
    };
    return { model, receive };
  }

  it('return to the notebook, and give way to a later change', async () => {
    localStorage.setItem(KEY, STORED);
    const { model, receive } = await open(MODIFIED);
    expect(model.sharedModel.getMetadata('vgd')).toEqual({ canvases: { '38b4c52df774': record } });
    expect(model.dirty).toBe(true);
    receive({ ...record, revision: 1798513504839 });
    expect(localStorage.getItem(KEY)).toBe(STORED.replace('1798513504838', '1798513504839'));
  });

  it('are dropped if the file has changed since', async () => {
    localStorage.setItem(KEY, STORED);
    const { model } = await open('2026-09-22T08:00:00.000000Z');
    expect(model.sharedModel.getMetadata('vgd')).toBeUndefined();
    expect(localStorage.getItem(KEY)).toBeNull();
  });
});

it('has the favorite and recently used node types', () => {
  localStorage.setItem('vgd.favourites', '["debug","http request"]');
  localStorage.setItem('vgd.recent', '["switch"]');
  const { result } = renderHook(usePreferences);
  expect(Object.values(result.current)).toEqual([['debug', 'http request'], ['switch']]);
  act(() => {
    noteUsed('inject');
  });
  expect(localStorage.getItem('vgd.favourites')).toBe('["debug","http request"]');
  expect(localStorage.getItem('vgd.recent')).toBe('["inject","switch"]');
});

it('stays logged in to the editor of a served flow', () => {
  localStorage.setItem('vgd-token:/admin/editor/', 'made-up');
  expect(new AdminClient(new URL('http://localhost/admin/editor/')).token).toBe('made-up');
});

it('asks for the last conversation of a chat page as the same visitor', async () => {
  const visitor = '0123456789abcdef'.repeat(3);
  localStorage.setItem('vgd-chat-visitor', visitor);
  localStorage.setItem('vgd-chat-conversation:/help', 'c1');
  history.replaceState(null, '', '/help');
  const fetch = vi
    .fn<typeof globalThis.fetch>(() => new Promise(() => undefined))
    .mockResolvedValueOnce(Response.json({ value: { title: 'Help' } }));
  vi.stubGlobal('fetch', fetch);
  await act(() => import('../../../labextension/src/features/ai/widget/chat-page.js'));
  await expect
    .poll(() => fetch.mock.calls[1]?.[1])
    .toMatchObject({
      headers: { 'X-Chat-Visitor': visitor },
      body: '{"name":"turns","args":{"conversation":"c1"}}'
    });
});
