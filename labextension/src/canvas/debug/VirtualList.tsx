/** A virtualized list with variable row heights that can follow its end. */

import {
  useCallback,
  useEffect,
  useLayoutEffect,
  useReducer,
  useRef,
  useState,
  type HTMLAttributes,
  type JSX,
  type ReactNode
} from 'react';

/** The overscan above and below the visible area, in pixels. */
const MARGIN = 400;

/** Height of a row that was never drawn. */
const ESTIMATE = 52;

/** The assumed height of the list before it is measured. */
const UNKNOWN = 600;

/** Within this distance of the end, the list follows new rows. */
const NEAR_END = 24;

export interface VirtualListProps {
  readonly keys: readonly number[];
  readonly render: (index: number) => ReactNode;
  readonly label: string;
  readonly testId: string;
  readonly role?: 'log' | 'list' | 'group' | 'tree';
  /** Extra attributes for the list element, such as key handlers. */
  readonly attributes?: HTMLAttributes<HTMLDivElement>;
  /** Height of a row that was never drawn, where it is known. */
  readonly rowHeight?: number;
  /** Follows new rows while the end is visible. */
  readonly follow?: boolean;
  /** The row to scroll into view. */
  readonly reveal?: number | undefined;
  readonly children?: ReactNode;
}

export function VirtualList(props: VirtualListProps): JSX.Element {
  const { keys, render, follow = false, reveal, rowHeight = ESTIMATE } = props;
  const box = useRef<HTMLDivElement>(null);
  const heights = useRef(new Map<number, number>());
  const following = useRef(follow);
  const [sight, setViewport] = useState({ top: 0, height: UNKNOWN });
  const [measures, redraw] = useReducer((count: number) => count + 1, 0);

  const rows = useRowSizes((key, height) => {
    if (heights.current.get(key) === height) return;
    heights.current.set(key, height);
    redraw();
  });

  const offsets = offsetsOf(keys, heights.current, rowHeight);
  const total = offsets[keys.length] ?? 0;
  const first = Math.max(0, Math.min(findRow(offsets, sight.top - MARGIN), keys.length - 1));
  const last = Math.min(keys.length, findRow(offsets, sight.top + sight.height + MARGIN) + 1);

  const measure = useCallback(() => {
    const list = box.current;
    if (!list) return;
    const height = list.clientHeight || UNKNOWN;
    setViewport(old =>
      old.top === list.scrollTop && old.height === height ? old : { top: list.scrollTop, height }
    );
  }, []);
  useLayoutEffect(() => {
    const list = box.current;
    if (list && following.current) list.scrollTop = list.scrollHeight;
    measure();
  }, [keys, measures, measure]); // not on scroll, which would scroll again
  useEffect(() => {
    const list = box.current;
    const top = reveal === undefined ? undefined : offsets[reveal];
    if (!list || top === undefined) return;
    const bottom = offsets[(reveal ?? 0) + 1] ?? top;
    if (top < list.scrollTop) list.scrollTop = top;
    else if (bottom > list.scrollTop + list.clientHeight) {
      list.scrollTop = bottom - list.clientHeight;
    }
  }, [reveal]); // oxlint-disable-line react-hooks/exhaustive-deps -- only when the row changes

  return (
    <div
      {...props.attributes}
      ref={box}
      className="vgd-panel-body vgd-log"
      role={props.role ?? 'log'}
      aria-label={props.label}
      data-testid={props.testId}
      tabIndex={0}
      onScroll={event => {
        const list = event.currentTarget;
        const left = list.scrollHeight - list.scrollTop - list.clientHeight;
        following.current = follow && left < NEAR_END;
        measure();
      }}
    >
      {props.children}
      <div style={{ height: offsets[first] ?? 0 }} />
      {keys.slice(first, last).map((key, index) => (
        <div key={key} ref={rows(key)}>
          {render(first + index)}
        </div>
      ))}
      <div style={{ height: total - (offsets[last] ?? total) }} />
    </div>
  );
}

/** The top offset of each row, followed by the total height. */
function offsetsOf(
  keys: readonly number[],
  heights: ReadonlyMap<number, number>,
  estimate: number
): Float64Array {
  const offsets = new Float64Array(keys.length + 1);
  let top = 0;
  for (const [index, key] of keys.entries()) {
    offsets[index] = top;
    top += heights.get(key) ?? estimate;
  }
  offsets[keys.length] = top;
  return offsets;
}

/** The row at a height. */
function findRow(offsets: Float64Array, y: number): number {
  let low = 0;
  let high = offsets.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if ((offsets[middle] ?? 0) <= y) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** Returns a callback ref for each row, and reports changes in row height. */
function useRowSizes(
  onSize: (key: number, height: number) => void
): (key: number) => (element: HTMLElement | null) => void {
  const callback = useRef(onSize);
  callback.current = onSize;
  const elements = useRef(new Map<number, HTMLElement>());
  const keys = useRef(new WeakMap<Element, number>());
  const observer = useRef<ResizeObserver | null>(null);
  const refs = useRef(new Map<number, (element: HTMLElement | null) => void>());
  useEffect(
    () => () => {
      observer.current?.disconnect();
    },
    []
  );
  return key => {
    const known = refs.current.get(key);
    if (known) return known;
    const ref = (element: HTMLElement | null): void => {
      observer.current ??= new ResizeObserver(entries => {
        for (const { target } of entries) {
          const row = keys.current.get(target);
          if (row !== undefined) callback.current(row, (target as HTMLElement).offsetHeight);
        }
      });
      const before = elements.current.get(key);
      if (before) observer.current.unobserve(before);
      if (!element) {
        elements.current.delete(key);
        refs.current.delete(key);
        return;
      }
      elements.current.set(key, element);
      keys.current.set(element, key);
      observer.current.observe(element);
    };
    refs.current.set(key, ref);
    return ref;
  };
}
