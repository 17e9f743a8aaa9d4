/** A hook that keeps a growing list scrolled to its end, unless the user has scrolled away. */

import { useLayoutEffect, useRef, type RefObject, type UIEvent } from 'react';

/** The distance in pixels that still counts as the end. */
const NEAR = 20;

export function useAutoScroll<Box extends HTMLElement>(
  content: unknown
): { readonly ref: RefObject<Box>; readonly onScroll: (event: UIEvent) => void } {
  const ref = useRef<Box>(null);
  const follows = useRef(true);
  useLayoutEffect(() => {
    if (ref.current && follows.current) ref.current.scrollTop = ref.current.scrollHeight;
  }, [content]);
  return {
    ref,
    onScroll: ({ currentTarget: { scrollTop, clientHeight, scrollHeight } }) => {
      follows.current = scrollTop + clientHeight > scrollHeight - NEAR;
    }
  };
}
