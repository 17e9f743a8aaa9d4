/** Which buttons of a toolbar have no room and go into its menu. */

import { useLayoutEffect, useRef, useState, type RefObject } from 'react';

/** Between two buttons, as in `toolbar.css`, and the button of the menu. */
const GAP = 2;
const MORE = 28 + GAP;

/** The line between two sets, which goes with the last button of a set. */
const LINE = 11 + GAP;

/**
 * The buttons that have to go, the least important first.
 *
 * @param used Width of all that is to stand in the toolbar.
 * @param widths Width of each button that may go.
 */
export function foldedOf(
  order: readonly string[],
  widths: ReadonlyMap<string, number>,
  used: number,
  room: number
): readonly string[] {
  if (used <= room) return [];
  const folded: string[] = [];
  let left = used + MORE;
  for (const id of order) {
    const width = widths.get(id) ?? 0;
    if (left <= room) break;
    if (width === 0) continue; // not offered here
    folded.push(id);
    left -= width + GAP;
  }
  return folded;
}

const widthOf = (element: Element | null | undefined): number =>
  element?.getBoundingClientRect().width ?? 0;

/** Follows the size of the toolbar and of what stands in it; its `.vgd-spring` takes what is free. */
export function useFolding(
  toolbar: RefObject<HTMLElement>,
  order: readonly string[]
): readonly string[] {
  const [folded, setFolded] = useState<readonly string[]>([]);
  const latest = useRef(folded);
  latest.current = folded;
  const widths = useRef(new Map<string, number>());
  const lines = useRef(0);
  useLayoutEffect(() => {
    const bar = toolbar.current;
    if (!bar) return undefined;
    const measure = (): void => {
      const away = latest.current;
      for (const id of order) {
        if (away.includes(id)) continue;
        widths.current.set(id, widthOf(bar.querySelector(`[data-testid="tool-${id}"]`)));
      }
      const free = widthOf(bar.querySelector('.vgd-spring'));
      const shown = bar.querySelectorAll('.vgd-gap').length;
      if (away.length === 0) lines.current = shown;
      const hidden = away.reduce(
        (sum, id) => sum + (widths.current.get(id) ?? 0) + GAP,
        (lines.current - shown) * LINE - (away.length > 0 ? MORE : 0)
      );
      const used = bar.scrollWidth - free + hidden;
      const next = foldedOf(order, widths.current, used, bar.clientWidth);
      if (next.join() === away.join()) return;
      latest.current = next;
      setFolded(next);
    };
    const sizes = new ResizeObserver(measure);
    sizes.observe(bar);
    // other texts, and buttons that come and go
    const contents = new MutationObserver(measure);
    contents.observe(bar, { subtree: true, childList: true, characterData: true });
    return () => {
      sizes.disconnect();
      contents.disconnect();
    };
  }, [toolbar, order]);
  return folded;
}
