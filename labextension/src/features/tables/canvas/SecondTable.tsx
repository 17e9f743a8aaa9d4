/** The list of a join's possible second tables. Choosing a node or a file connects it at once. */

import { useState, type JSX } from 'react';
import { useEditor, useSnapshot } from '../../../canvas/context.js';
import { useForm } from '../../../canvas/form/form.js';
import { SelectInput, TextInput, type InputProps } from '../../../canvas/form/inputs.js';
import { applyOpenForm } from '../../../canvas/form/openForms.js';
import { isObject, tabOf, textOf, wiresOf, type Entry, type Json } from '../../../model/entry.js';
import type { Palette } from '../../../model/palette.js';
import { carriedBy } from '../../../model/suggestions.js';
import { nodeLines } from '../../../model/summaries.js';
import { leadsTo } from '../../../model/upstream.js';
import { shortened } from '../model/valueSteps.js';
import { useTableFiles } from './useTableFiles.js';

/** Where a new reader goes, relative to the join. */
const READER_OFFSETS = { right: { x: -220, y: 90 }, down: { x: 240, y: -90 } };

/** The nodes that could send a step another table. Its only sender is one if it is `chosen`. */
export function tableCandidates(
  step: Entry,
  { entries, byId }: { entries: readonly Entry[]; byId: ReadonlyMap<string, Entry> },
  palette: Palette,
  chosen?: Json
): Entry[] {
  const senders = entries.filter(node => wiresOf(node).flat().includes(step.id));
  const isCandidate = (node: Entry): boolean => {
    if (senders.includes(node)) return senders.length > 1 || node.id === chosen;
    if (tabOf(node) !== tabOf(step) || wiresOf(node).length === 0) return false;
    const { kind } = carriedBy({ node: node.id, port: 0 }, false, byId, palette);
    return kind === 'table' && !leadsTo(byId, [step.id], node.id);
  };
  // the end of another branch is the usual choice
  const wireCount = (node: Entry): number => wiresOf(node).flat().length;
  return entries.filter(isCandidate).sort((one, other) => wireCount(one) - wireCount(other));
}

/** Steps that are labeled only by their type differ in their summaries. */
export function tableLabel(node: Entry, palette: Palette): string {
  const type = palette.get(node.type);
  const { heading, summary } = nodeLines(node, type);
  return summary && heading === type?.label ? `${heading}: ${shortened(summary)}` : heading;
}

export function SecondTable(props: InputProps): JSX.Element {
  const { store, palette, actions } = useEditor();
  const { entry: join } = useForm();
  const { entries, byId } = useSnapshot(store);
  const files = useTableFiles();
  const [isTopic, setTopic] = useState(false);
  if (isTopic) return <TextInput {...props} placeholder="msg.topic of the second table" />;

  const senders = entries.filter(node => wiresOf(node).flat().includes(join.id));
  const nodes = tableCandidates(join, { entries, byId }, palette, props.value);
  const unread = files.filter(path => !nodes.some(node => node['path'] === path));
  const choices = [
    { value: '', label: '(choose)' },
    ...nodes.map(node => ({ value: node.id, label: tableLabel(node, palette) })),
    ...unread.map(path => ({ value: { path }, label: `Read the file ${path}` })),
    { value: [], label: 'A message topic…' }
  ];

  const addReader = (path: string): void => {
    const offset = READER_OFFSETS[store.getSnapshot().direction ?? 'right'];
    const at = { x: Number(join['x']) + offset.x, y: Number(join['y']) + offset.y };
    actions.add('read table', at, { before: join.id, input: 'second', fields: { path } });
    actions.open(join.id); // instead of the reader's form
  };
  const choose = (choice: Json | undefined): void => {
    if (Array.isArray(choice)) setTopic(true);
    else if (isObject(choice)) addReader(textOf(choice['path']));
    else if (choice === '' || senders.some(({ id }) => id === choice))
      props.onChange(textOf(choice));
    else {
      applyOpenForm(store); // an earlier choice in the draft would override the wire
      actions.wire({ source: textOf(choice), port: 0, target: join.id }, 'second');
    }
  };
  return (
    <SelectInput
      {...props}
      open={false}
      value={props.value ?? ''}
      choices={choices}
      onChange={choose}
    />
  );
}
