import { expect, test, vi } from 'vitest';
import { SaveQueue } from '../../../labextension/src/lab/output/saveQueue.js';

test('saves take turns, whoever asks, and one that waits does for all outputs', async () => {
  const ends: (() => void)[] = [];
  const save = vi.fn(() => new Promise<void>(resolve => ends.push(resolve)));
  const context = { save: (): Promise<void> => save(), isDisposed: false };
  SaveQueue.of(context).again();
  await expect.poll(() => ends.length).toBeGreaterThan(0);
  const ofPerson = context.save();
  SaveQueue.of(context).again();
  await new Promise(resolve => setTimeout(resolve));
  expect(save).toHaveBeenCalledOnce();
  ends[0]?.();
  await expect.poll(() => ends.length).toBeGreaterThan(1);
  ends[1]?.();
  await ofPerson;
  await new Promise(resolve => setTimeout(resolve));
  expect(save).toHaveBeenCalledTimes(2);
});

test('a queued save is dropped when the notebook is closed', async () => {
  const save = vi.fn(() => Promise.resolve());
  const context = { save: (): Promise<void> => save(), isDisposed: false };
  SaveQueue.of(context);
  const queued = context.save();
  context.isDisposed = true;
  await queued;
  expect(save).not.toHaveBeenCalled();
});
