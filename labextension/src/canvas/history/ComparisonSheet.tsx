/** Covers the canvas with the comparison of two flows, as a diagram and a list. */

import { useEffect, useRef, type JSX, type ReactNode } from 'react';
import { Icon } from '../icons.js';
import { focusedElement } from '../shadowDom.js';
import { Comparison } from './Comparison.js';
import { DifferenceList } from './DifferenceList.js';
import type { Compared } from './diffGraph.js';

export function ComparisonSheet(props: {
  /** The prefix of its class and test IDs. */
  readonly name: string;
  readonly title: string;
  readonly compared: Compared;
  readonly dark: boolean;
  readonly onClose: () => void;
  /** The buttons of its header. */
  readonly children: ReactNode;
}): JSX.Element {
  const { name, title, compared, dark, onClose } = props;
  const box = useRef<HTMLElement>(null);
  useEffect(() => {
    const before = focusedElement();
    box.current?.focus({ preventScroll: true });
    return () => {
      if (before instanceof HTMLElement && before.isConnected)
        before.focus({ preventScroll: true });
    };
  }, []);
  return (
    <section
      ref={box}
      className={`vgd-kept-comparison vgd-${name}-comparison`}
      aria-label={title}
      data-testid={`${name}-comparison`}
      tabIndex={-1}
      onKeyDown={event => {
        event.stopPropagation(); // do not edit the hidden canvas
        if (event.key === 'Escape') onClose();
      }}
    >
      <header>
        <h2>{title}</h2>
        {props.children}
        <button
          type="button"
          className="vgd-tool"
          aria-label="Close"
          data-testid={`${name}-comparison-close`}
          onClick={onClose}
        >
          <Icon name="close" size={14} />
        </button>
      </header>
      <div className="vgd-kept-sides">
        <Comparison compared={compared} dark={dark} />
        <aside>
          <DifferenceList {...compared} />
        </aside>
      </div>
    </section>
  );
}
