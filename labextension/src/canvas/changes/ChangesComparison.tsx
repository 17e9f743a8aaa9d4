/** Compares the flow that a notebook's code builds with the canvas. */

import type { JSX } from 'react';
import { useEditor } from '../context.js';
import { ComparisonSheet } from '../history/ComparisonSheet.js';
import type { Compared } from '../history/diffGraph.js';
import { ChangesButtons } from './ChangesButtons.js';

export function ChangesComparison(props: { compared: Compared; dark: boolean }): JSX.Element {
  const { ui, live } = useEditor();
  const close = (): void => {
    ui.set({ comparing: null });
  };
  const title = 'Canvas changes that are not in the code';
  return (
    <ComparisonSheet {...props} name="kept" title={title} onClose={close}>
      <ChangesButtons edits={live.kept()?.edits ?? props.compared.differences.length} />
    </ComparisonSheet>
  );
}
