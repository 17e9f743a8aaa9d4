/** A hook that fetches a node's data and refreshes it when the run changes. */

import { useEffect, useState } from 'react';
import { isObject } from '../../model/entry.js';
import { totalOf, type NodeData } from '../../model/nodeData.js';
import { reasonOf } from '../../model/reason.js';
import { useEditor } from '../context.js';
import { freshnessOf } from '../overlay/Freshness.js';

/** The minimum time between requests. */
const PAUSE_MS = 800;

export interface Answer {
  readonly data: NodeData | null;
  /** Why the last request failed; empty if it did not. */
  readonly reason: string;
  /** The node was stale when the data was requested. */
  readonly wasStale?: boolean;
  /** The data is from before the run that is now computing the node's result. */
  readonly isUpdating?: boolean;
  /** The node's table was being computed when the data was requested. */
  readonly wasComputing?: boolean;
}

/**
 * @param node The node's ID in the run. If it is empty, nothing is fetched.
 * @param drawn The ID of the node, or of its outermost subflow instance.
 * @param isComputing Its table is being computed without a run.
 */
export function useNodeData(node: string, drawn = node, isComputing = false): Answer {
  const { host, live } = useEditor();
  const [answer, setAnswer] = useState<Answer & { readonly node: string }>();
  useEffect(() => {
    if (!node) return undefined;
    const state = { isOver: false, isBusy: false, isDue: false };
    let timer: ReturnType<typeof setTimeout> | undefined;
    const ask = async (): Promise<void> => {
      state.isDue = state.isBusy;
      if (state.isBusy) return;
      state.isBusy = true;
      const wasStale = freshnessOf(live).stale.has(drawn);
      let next: Answer;
      try {
        const data: unknown = await host.ask('data.node', { node });
        next = { data: isObject(data) ? (data as unknown as NodeData) : null, reason: '' };
      } catch (error) {
        next = { data: null, reason: reasonOf(error) };
      }
      if (state.isOver) return;
      const isRunning = isComputing || live.verdict()?.state === 'running';
      const awaitsResult = isRunning && next.reason === '' && !hasResult(next.data);
      setAnswer(old =>
        awaitsResult && old?.node === node && old.data && totalOf(old.data.outputs) > 0
          ? { ...old, isUpdating: true }
          : { ...next, node, wasStale, wasComputing: isComputing }
      );
      timer = setTimeout(() => {
        state.isBusy = false;
        if (state.isDue) void ask();
      }, PAUSE_MS);
    };
    void ask();
    const unsubscribe = live.subscribe(() => void ask());
    return () => {
      state.isOver = true;
      clearTimeout(timer);
      unsubscribe();
    };
  }, [host, live, node, drawn, isComputing]);
  return answer?.node === node ? answer : { data: null, reason: node ? 'Loading…' : '' };
}

function hasResult(data: NodeData | null): boolean {
  return data !== null && (totalOf(data.outputs) > 0 || data.error_count > 0);
}
