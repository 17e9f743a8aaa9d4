/** Names the table step in the form of a message node that receives a table. */

import { useMemo, type JSX } from 'react';
import { wiresOf, type Entry } from '../../model/entry.js';
import { FlowTypes } from '../../model/flowTypes.js';
import { tableStepFor } from '../../model/tableStepFor.js';
import { useSentTable } from '../chooserItems.js';
import { useEditor, useSnapshot } from '../context.js';

export function TableStepHint({ entry }: { readonly entry: Entry }): JSX.Element | null {
  const { palette } = useEditor();
  const type = palette.get(entry.type);
  const step = useMemo(() => type && tableStepFor(type, palette), [type, palette]);
  return step ? <Hint node={entry.id} step={step.label} /> : null;
}

function Hint(props: { readonly node: string; readonly step: string }): JSX.Element | null {
  const { store, palette } = useEditor();
  const { entries, byId } = useSnapshot(store);
  const outputs = entries.flatMap(sender =>
    wiresOf(sender).flatMap((targets, port) =>
      targets.includes(props.node) ? [{ node: sender.id, port }] : []
    )
  );
  // only a run shows what a notebook variable or code sends
  const sentTable = useSentTable(outputs[0]);
  const types = new FlowTypes(byId, palette);
  const declaresTable = outputs.some(
    ({ node }) => types.typesOf(node, 'payload').join() === 'table'
  );
  if (!sentTable && !declaresTable) return null;
  return (
    <p className="vgd-description vgd-form-intro" role="note" data-testid="table-step-hint">
      This node works on messages, and its input is a table. To change the table itself, use the
      table step <strong>{props.step}</strong> instead.
    </p>
  );
}
