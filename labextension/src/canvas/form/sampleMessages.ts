/** Collects sample messages at and near a node for code completion. */

import { useEffect, useRef, type RefObject } from 'react';

import { wiresOf, type Entry } from '../../model/entry.js';
import type { LiveStore } from '../../model/live.js';
import { plainOf } from '../../model/value.js';
import { useEditor, useLive } from '../context.js';

const SAMPLES = 40;

/** Fetches a message that the running node received. The ref is null if there is none. */
export function useArrived(node: string): RefObject<unknown> {
  const { host, live } = useEditor();
  const running = useLive(live, store => store.state().running, 'state');
  const arrived = useRef<unknown>(null);
  useEffect(() => {
    if (!running || !host.capabilities.inspect) return;
    host.ask('run.seen', { node }).then(
      message => {
        if (message !== null) arrived.current = plainOf(message);
      },
      () => undefined // the run just stopped; debug messages remain as samples
    );
  }, [host, node, running]);
  return arrived;
}

/** Debug messages, newest first, with those from neighboring nodes before the others. */
export function messagesSeen(
  live: LiveStore,
  entry: Entry,
  entries: readonly Entry[]
): readonly unknown[] {
  const near = new Set(wiresOf(entry).flat());
  for (const other of entries) {
    const wires = wiresOf(other).flat();
    if (wires.includes(entry.id)) for (const id of wires) near.add(id);
  }
  const messages = live
    .events()
    .toReversed()
    .flatMap(({ event }) => (event.kind === 'debug' ? [event] : []));
  return [
    ...messages.filter(({ node }) => near.has(node)),
    ...messages.filter(({ node }) => !near.has(node))
  ]
    .slice(0, SAMPLES)
    .flatMap(({ msg, property, value }) => [msg, nested(property, plainOf(value))]);
}

/** The message that a debug node showed one property of. */
function nested(property: string, value: unknown): unknown {
  return property
    .split('.')
    .reduceRight<unknown>((inner, step) => (step ? { [step]: inner } : inner), value);
}
