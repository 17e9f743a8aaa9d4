import { expect, it, vi } from 'vitest';
import { SharedFile } from '../../../../../labextension/src/features/hub/lab/sharedFile.js';
import { ApiError, type Api } from '../../../../../labextension/src/lab/api.js';
import type { Entry } from '../../../../../labextension/src/model/entry.js';
import { FlowDoc } from '../../../../../labextension/src/model/flow.js';

const [A, B, C] = [
  { id: 'a', type: 'debug' },
  { id: 'b', type: 'debug' },
  { id: 'c', type: 'debug' }
] as const;

interface Stored {
  flow: readonly Entry[];
  revision: string;
}

/** The guest has opened A, B and C. Then the owner has saved, and the guest has edited. */
function open(owners: Entry[], guests?: Entry[]) {
  const stored: Stored = { flow: owners, revision: '2' };
  const request = (method: string, _: unknown, body: Stored): Promise<Stored> => {
    if (method === 'PUT') {
      if (body.revision !== stored.revision) return Promise.reject(new ApiError('Old', 409, null));
      Object.assign(stored, { flow: body.flow, revision: `${body.revision}+` });
    }
    return Promise.resolve({ ...stored });
  };
  const doc = new FlowDoc();
  doc.load(JSON.stringify([A, B, C]));
  const onEdited = vi.fn();
  const file = new SharedFile({ request } as unknown as Api, ['flows', 'f'], doc, '1', onEdited);
  doc.change(writer => {
    if (guests) writer.replace(guests);
  });
  return { stored, doc, file, onEdited };
}

it('saves the edits of both when they changed different nodes', async () => {
  const { stored, doc, file, onEdited } = open([A, B], [B, C]);
  await file.save();
  expect([stored.flow, doc.getSnapshot().entries]).toEqual([[B], [B]]);
  expect(onEdited).toHaveBeenLastCalledWith(false);
});

it('follows a save of the owner, which is no unsaved change', async () => {
  const { doc, file, onEdited } = open([A]);
  await file.refresh();
  expect(doc.getSnapshot().entries).toEqual([A]);
  expect(onEdited).not.toHaveBeenCalled();
});

it('keeps both values of a field until the guest has chosen one', async () => {
  const { stored, doc, file } = open([{ ...A, name: 'owner' }], [{ ...A, name: 'guest' }]);
  await expect(file.save()).rejects.toThrow('Resolve the conflicts');
  expect(stored.flow).toEqual([{ ...A, name: 'owner' }]);
  doc.decide(doc.getSnapshot().conflicts, 'ours');
  await file.save();
  expect(stored.flow).toEqual([{ ...A, name: 'guest' }]);
});
