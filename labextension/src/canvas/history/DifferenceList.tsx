/** Lists the differences between two versions of a flow, by entry and field. */

import { useMemo, type JSX } from 'react';
import { textOf, type Json } from '../../model/entry.js';
import type {
  DifferenceKind,
  EntryDifference,
  FieldDifference
} from '../../model/revisions/difference.js';
import { nodeLabel } from '../../model/labels.js';
import { namingOf, type Naming } from '../../model/nodeNames.js';
import { changedPath } from '../../model/revisions/changedPath.js';
import { useEditor } from '../context.js';
import type { Compared } from './diffGraph.js';

/** Symbols that accompany the colors, for color-blind users. */
export const SIGNS: Readonly<Record<DifferenceKind, string>> = {
  added: '+',
  removed: '−',
  changed: '~',
  moved: '→'
};

const MAX_LENGTH = 160;

export function DifferenceList({ before, after, differences }: Compared): JSX.Element {
  const { palette } = useEditor();
  const naming = useMemo(() => namingOf([...before, ...after], palette), [before, after, palette]);
  if (differences.length === 0) {
    return (
      <p className="vgd-quiet" data-testid="no-differences">
        No differences.
      </p>
    );
  }
  return (
    <>
      <p className="vgd-differences-sum" role="status">
        {summary(differences)}
      </p>
      <ul className="vgd-differences" aria-label="Differences">
        {differences.map(difference => (
          <Item key={difference.id} difference={difference} naming={naming} />
        ))}
      </ul>
    </>
  );
}

function Item({
  difference,
  naming
}: {
  difference: EntryDifference;
  naming: Naming;
}): JSX.Element {
  const { ui, store, palette } = useEditor();
  const { id, kind, fields } = difference;
  const entry = store.getSnapshot().byId.get(id);
  const nodeType = entry && palette.get(entry.type);
  const type = textOf(naming('type', difference.type));
  const label = entry && nodeType ? nodeLabel(entry, nodeType) : type;
  const name = difference.name === difference.type ? label : difference.name;
  return (
    <li data-kind={kind} data-testid={`difference-${id}`}>
      <button
        type="button"
        className="vgd-difference"
        title="Show on canvas"
        onClick={() => {
          ui.set({ showing: id });
        }}
      >
        <i aria-hidden="true">{SIGNS[kind]}</i>
        <b>{name}</b>
        <span>
          {type === name ? '' : `${type}, `}
          {kind}
        </span>
      </button>
      {kind === 'moved'
        ? null
        : fields.map(field => <Field key={field.field} field={field} naming={naming} />)}
    </li>
  );
}

function Field({ field, naming }: { field: FieldDifference; naming: Naming }): JSX.Element {
  const {
    path,
    one: before,
    other: after
  } = changedPath(naming(field.field, field.before), naming(field.field, field.after));
  return (
    <div className="vgd-field-difference">
      <code>{field.field + path}</code>
      {field.lines ? (
        <pre className="vgd-lines" tabIndex={0} aria-label={`Changed lines in ${field.field}`}>
          {field.lines.map(([sign, text], index) => (
            <span key={index} data-sign={sign}>
              {`${sign === '-' ? '−' : sign} ${text}\n`}
            </span>
          ))}
        </pre>
      ) : (
        <span className="vgd-values">
          {before === undefined ? null : <del>{valueText(before)}</del>}
          {after === undefined ? null : <ins>{valueText(after)}</ins>}
        </span>
      )}
    </div>
  );
}

function valueText(value: Json): string {
  const text = typeof value === 'string' ? value || '(empty)' : JSON.stringify(value);
  return text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)}…` : text;
}

function summary(differences: readonly EntryDifference[]): string {
  const kinds: DifferenceKind[] = ['added', 'removed', 'changed', 'moved'];
  return kinds
    .map(kind => [kind, differences.filter(each => each.kind === kind).length] as const)
    .filter(([, count]) => count > 0)
    .map(([kind, count]) => `${count} ${kind}`)
    .join(', ');
}
