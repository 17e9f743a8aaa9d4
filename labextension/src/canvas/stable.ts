/** Helpers that keep callbacks and subtrees stable to avoid re-renders. */

import { memo, useCallback, useRef, type ReactNode } from 'react';

/** A callback that is always the same function and always runs its newest version. */
export function useStable<Values extends unknown[], Result>(
  callback: (...values: Values) => Result
): (...values: Values) => Result {
  const newest = useRef(callback);
  newest.current = callback;
  return useCallback((...values: Values) => newest.current(...values), []);
}

interface MemoizedProps {
  /** The children re-render when one of these changes identity. */
  readonly when: readonly unknown[];
  readonly children: ReactNode;
}

/** Memoizes its children, so that a drag re-renders only the stage. */
export const Memoized = memo(
  function Still({ children }: MemoizedProps) {
    return children;
  },
  (before: MemoizedProps, now: MemoizedProps) =>
    before.when.every((value, index) => Object.is(value, now.when[index]))
);
