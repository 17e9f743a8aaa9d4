/** The fields of *plot*. A new chart of a summary table starts with its first label column as X. */

import { useContext, useEffect, type JSX } from 'react';
import { useEditor } from '../../../canvas/context.js';
import { useForm } from '../../../canvas/form/form.js';
import { untouchedNodes } from '../../../canvas/form/untouched.js';
import type { FormAdapterProps } from '../../../canvas/slots.js';
import { tableOf, type Table } from '../model/tables.js';
import { PreviewContext } from './usePreview.js';

/** More bars than this have no readable labels. */
const MAX_BARS = 100;

export function PlotInput({ Body, ...props }: FormAdapterProps): JSX.Element {
  const { store } = useEditor();
  const { entry } = useForm();
  const table = tableOf(useContext(PreviewContext), '');
  const xColumn = table && rowLabel(table);
  const { onChange } = props;
  useEffect(() => {
    if (xColumn && untouchedNodes(store).has(entry.id)) onChange({ xColumn });
  }, [xColumn, store, entry.id, onChange]);
  return <Body {...props} />;
}

/** The node finds a table's only label column. With several, as after a join, it numbers the rows. */
function rowLabel({ columns, rows }: Table): string | undefined {
  const [first, second] = columns.filter(({ type }) => type !== 'number');
  if (first?.type !== 'text' || !second || rows > MAX_BARS) return undefined;
  const isUnique = first.bars?.every(([, count]) => count === 1);
  return isUnique ? first.name : undefined;
}
