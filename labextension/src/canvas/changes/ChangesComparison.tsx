/** Compares the flow that a notebook's code builds with the canvas, as a diagram and a list. */

import { useEffect, useRef, type JSX } from 'react';
import { useEditor } from '../context.js';
import { Comparison } from '../history/Comparison.js';
import { DifferenceList } from '../history/DifferenceList.js';
import type { Compared } from '../history/diffGraph.js';
import { Icon } from '../icons.js';
import { ChangesButtons } from './ChangesButtons.js';
import { focusedElement } from '../shadowDom.js';

export function ChangesComparison(props: { compared: Compared; dark: boolean }): JSX.Element {
  const { compared, dark } = props;
  const { ui, live } = useEditor();
  const box = useRef<HTMLElement>(null);
  const edits = live.kept()?.edits ?? compared.differences.length;
  useEffect(() => {
    const before = focusedElement();
    box.current?.focus({ preventScroll: true });
    return () => {
      if (before instanceof HTMLElement && before.isConnected)
        before.focus({ preventScroll: true });
    };
  }, []);
  const onClose = (): void => {
    ui.set({ comparing: null });
  };
  return (
    <section
      ref={box}
      className="vgd-kept-comparison"
      aria-label="Canvas changes"
      data-testid="kept-comparison"
      tabIndex={-1}
      onKeyDown={event => {
        event.stopPropagation(); // do not edit the hidden canvas
        if (event.key === 'Escape') onClose();
      }}
    >
      <header>
        <h2>Canvas changes that are not in the code</h2>
        <ChangesButtons edits={edits} />
        <button
          type="button"
          className="vgd-tool"
          aria-label="Close"
          data-testid="kept-comparison-close"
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
