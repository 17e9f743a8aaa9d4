import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { SharedPresence, type Awareness } from '../../../labextension/src/model/presence.js';

/** Awareness without a connection: the states of the others are put in by hand. */
class FakeAwareness implements Awareness {
  readonly clientID = 1;
  readonly states = new Map<number, unknown>([[1, { vgdFlow: { tab: 'mine' } }]]);
  readonly told: unknown[] = [];
  private listener: () => void = () => undefined;

  getStates(): ReadonlyMap<number, unknown> {
    return this.states;
  }
  setLocalStateField(_field: string, value: unknown): void {
    this.told.push(value);
  }
  on(_event: 'change', listener: () => void): void {
    this.listener = listener;
  }
  off(): void {
    this.listener = () => undefined;
  }
  put(client: number, state: unknown): void {
    this.states.set(client, state);
    this.listener();
  }
}

let awareness: FakeAwareness;
let presence: SharedPresence;

beforeEach(() => {
  vi.useFakeTimers();
  awareness = new FakeAwareness();
  presence = new SharedPresence(awareness, callback => {
    setTimeout(callback, 50);
  });
});
afterEach(() => {
  vi.useRealTimers();
});

const ada = {
  user: { display_name: 'Ada', color: 'red' },
  vgdFlow: { tab: 't', cursor: { x: 1, y: 2 }, selected: ['a', 7], editing: 'a' }
};

describe('presence', () => {
  it('lists the others who have the flow open, and not oneself', () => {
    const heard = vi.fn();
    presence.subscribe(heard);
    awareness.put(2, ada);
    awareness.put(3, { user: { name: 'in a notebook' } });
    expect(heard).toHaveBeenCalledTimes(2);
    expect(presence.peers()).toEqual([
      {
        client: 2,
        name: 'Ada',
        color: 'red',
        tab: 't',
        cursor: { x: 1, y: 2 },
        selected: ['a'],
        editing: 'a'
      }
    ]);
    expect(presence.peers()).toBe(presence.peers());
  });

  it('takes what is damaged for nothing', () => {
    awareness.put(2, { vgdFlow: { cursor: { x: 'left' }, selected: 'all' } });
    expect(presence.peers()).toMatchObject([{ name: 'Anonymous', cursor: null, selected: [] }]);
  });

  it('tells a pointer that moves a lot in one go', () => {
    for (let x = 0; x < 100; x += 1) presence.publish({ cursor: { x, y: 0 } });
    presence.publish({ tab: 't' });
    vi.advanceTimersByTime(60);
    expect(awareness.told).toEqual([
      { tab: 't', cursor: { x: 99, y: 0 }, selected: [], editing: '' }
    ]);
  });

  it('is silent once it has ended', () => {
    presence.publish({ tab: 't' });
    presence.end();
    vi.advanceTimersByTime(60);
    expect(awareness.told).toEqual([]);
  });
});
