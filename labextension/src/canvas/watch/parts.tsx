/** Components shared by the panels: node names, node links and timestamps. */

import type { JSX } from 'react';
import type { Entry } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import { useEditor, useSnapshot } from '../context.js';

/** Finds the entry of a running node, which in a subflow instance has the id `INSTANCE-INNER`. */
function entryOf(id: string, byId: ReadonlyMap<string, Entry>): Entry | undefined {
  for (let rest = id; ; rest = rest.slice(rest.indexOf('-') + 1)) {
    const entry = byId.get(rest);
    if (entry || !rest.includes('-')) return entry;
  }
}

export function useNodeName(): (id: string) => string {
  const { store, palette } = useEditor();
  const { byId } = useSnapshot(store);
  return id => {
    const entry = entryOf(id, byId);
    return entry ? nodeLabel(entry, palette.get(entry.type)) : id;
  };
}

export function NodeLink({ id }: { id: string }): JSX.Element {
  const { store, actions } = useEditor();
  const entry = entryOf(id, useSnapshot(store).byId);
  return (
    <button
      type="button"
      className="vgd-line-node"
      title="Show node"
      disabled={!entry}
      onClick={() => {
        if (entry) actions.reveal(entry.id);
      }}
    >
      {useNodeName()(id)}
    </button>
  );
}

/** The time of day, with the date when that is not today. */
export function When({ seconds }: { seconds: number }): JSX.Element {
  const date = new Date(seconds * 1000);
  const isToday = date.toDateString() === new Date().toDateString();
  return (
    <time title={date.toLocaleString()}>
      {isToday
        ? date.toLocaleTimeString()
        : date.toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'short' })}
    </time>
  );
}
