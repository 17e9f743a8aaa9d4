/** Lists unresolved merge conflicts, with a button for each side's value. */

import type { JSX } from 'react';
import type { Json } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import type { Conflict } from '../../model/revisions/merge.js';
import { namingOf } from '../../model/nodeNames.js';
import { changedPath } from '../../model/revisions/changedPath.js';
import { useEditor, useLive, useSnapshot } from '../context.js';

const MAX_LENGTH = 120;

/** The labels for the two sides of a merge. */
interface Sides {
  readonly ours: string;
  readonly theirs: string;
  readonly all: readonly [string, string];
  readonly cause: string;
}

const PEOPLE: Sides = {
  ours: 'Mine',
  theirs: 'Theirs',
  all: ['Keep all mine', 'Accept all theirs'],
  cause: 'The flow was changed elsewhere while you were editing it.'
};

const CODE: Sides = {
  ours: 'On the canvas',
  theirs: 'In the code',
  all: ['Keep all canvas changes', 'Accept all code changes'],
  cause: 'The flow was changed both in the code and on the canvas.'
};

export function Conflicts(): JSX.Element | null {
  const { store, live } = useEditor();
  const { conflicts } = useSnapshot(store);
  const sides = useLive(live, known => known.kept() !== null, 'kept') ? CODE : PEOPLE;
  if (conflicts.length === 0) return null;
  const count = conflicts.length === 1 ? '1 conflict' : `${conflicts.length} conflicts`;
  return (
    <section className="vgd-conflicts" aria-label="Conflicts" data-testid="conflicts">
      <p role="status">
        {sides.cause} The changes were merged, with {count} to resolve.
      </p>
      <ul>
        {conflicts.map(conflict => (
          <Item key={`${conflict.id} ${conflict.field}`} conflict={conflict} sides={sides} />
        ))}
      </ul>
      {conflicts.length > 1 ? (
        <div className="vgd-conflicts-all">
          <button
            type="button"
            className="vgd-button"
            onClick={() => {
              store.decide(conflicts, 'ours');
            }}
          >
            {sides.all[0]}
          </button>
          <button
            type="button"
            className="vgd-button"
            onClick={() => {
              store.decide(conflicts, 'theirs');
            }}
          >
            {sides.all[1]}
          </button>
        </div>
      ) : null}
    </section>
  );
}

function Item({ conflict, sides }: { conflict: Conflict; sides: Sides }): JSX.Element {
  const { store, palette } = useEditor();
  const { byId, entries } = useSnapshot(store);
  const entry = byId.get(conflict.id);
  const name = entry ? nodeLabel(entry, palette.get(entry.type)) : conflict.id;
  const key = `${conflict.id}-${conflict.field || 'node'}`;
  const naming = namingOf(entries, useEditor().palette);
  const {
    path,
    one: ours,
    other: theirs
  } = changedPath(naming(conflict.field, conflict.ours), naming(conflict.field, conflict.theirs));
  return (
    <li data-testid={`conflict-${key}`}>
      <span>
        <b>{name}</b>{' '}
        {conflict.field ? <code>{conflict.field + path}</code> : removal(conflict, sides)}
      </span>
      <Choice
        conflict={conflict}
        side="ours"
        value={ours}
        label={sides.ours}
        test={`ours-${key}`}
      />
      <Choice
        conflict={conflict}
        side="theirs"
        value={theirs}
        label={sides.theirs}
        test={`theirs-${key}`}
      />
    </li>
  );
}

function removal(conflict: Conflict, sides: Sides): string {
  if (sides === PEOPLE) return 'was deleted on one side';
  return conflict.ours === undefined
    ? 'was deleted on the canvas and changed in the code'
    : 'was changed on the canvas and deleted in the code';
}

function Choice(props: {
  readonly conflict: Conflict;
  readonly side: 'ours' | 'theirs';
  readonly value: Json | undefined;
  readonly label: string;
  readonly test: string;
}): JSX.Element {
  const { store } = useEditor();
  const { conflict, side, value, label, test } = props;
  return (
    <button
      type="button"
      className="vgd-button vgd-choice"
      data-testid={test}
      onClick={() => {
        store.decide([conflict], side);
      }}
    >
      <b>{label}</b> <span>{valueText(conflict, value)}</span>
    </button>
  );
}

function valueText(conflict: Conflict, value: Json | undefined): string {
  if (conflict.field === '') return value === undefined ? 'delete' : 'keep';
  if (value === undefined) return '(not set)';
  const text = typeof value === 'string' ? value || '(empty)' : JSON.stringify(value);
  return text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)}…` : text;
}
