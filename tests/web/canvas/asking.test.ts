import { describe, expect, it, vi } from 'vitest';
import { RequestClient, AskError } from '../../../labextension/src/canvas/requestClient.js';
import type { JsonObject } from '../../../labextension/src/model/entry.js';

function open(connected = true) {
  const sent: JsonObject[] = [];
  const asking = new RequestClient(frame => {
    sent.push(frame);
    return connected;
  });
  return { sent, asking };
}

describe('questions', () => {
  it('gives each answer to who asked, in any order', async () => {
    const { sent, asking } = open();
    const first = asking.ask('a', { x: 1 });
    const second = asking.ask('b');
    expect(sent[0]).toMatchObject({ kind: 'ask', question: 'a', args: { x: 1 } });
    expect(asking.take({ kind: 'answer', id: sent[1]?.['id'], value: 2 })).toBe(true);
    expect(asking.take({ kind: 'answer', id: sent[0]?.['id'], value: null })).toBe(true);
    expect([await first, await second]).toEqual([null, 2]);
  });

  it('rejects with what the other side says', async () => {
    const { sent, asking } = open();
    const asked = asking.ask('a');
    asking.take({
      kind: 'answer',
      id: sent[0]?.['id'],
      error: { reason: 'FlowError', message: 'no' }
    });
    await expect(asked).rejects.toEqual(new AskError('no', 'FlowError'));
  });

  it('leaves other frames and the answers to others alone', () => {
    const { asking } = open();
    expect(asking.take({ kind: 'live' })).toBe(false);
    expect(asking.take({ kind: 'answer', id: 'of-another-1', value: 1 })).toBe(true);
  });

  it('tells who waits that the connection is gone, and who asks without one', async () => {
    const { asking } = open();
    const asked = asking.ask('a');
    asking.lose();
    await expect(asked).rejects.toMatchObject({ reason: 'Lost' });
    await expect(open(false).asking.ask('a')).rejects.toMatchObject({ reason: 'Lost' });
  });

  it('does not wait for ever', async () => {
    vi.useFakeTimers();
    const asked = open().asking.ask('a');
    vi.advanceTimersByTime(30_000);
    await expect(asked).rejects.toMatchObject({ reason: 'Lost' });
    vi.useRealTimers();
  });
});
