/** A hook that tracks the inner size of an element. */

import { useLayoutEffect, useState, type RefObject } from 'react';
import type { Size } from '../../model/geometry.js';

/** Until the element has been laid out. */
const ASSUMED: Size = { width: 800, height: 240 };

export function useSize(box: RefObject<HTMLElement | null>): Size {
  const [size, setSize] = useState(ASSUMED);
  useLayoutEffect(() => {
    const element = box.current;
    if (!element) return undefined;
    const measure = (): void => {
      const { clientWidth: width, clientHeight: height } = element;
      if (width > 0) setSize({ width, height });
    };
    const observer = new ResizeObserver(measure);
    observer.observe(element);
    measure();
    return () => {
      observer.disconnect();
    };
  }, [box]);
  return size;
}
