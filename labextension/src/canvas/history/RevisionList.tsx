/** The revisions, newest first; one of them may be chosen. */

import type { JSX } from 'react';
import { momentText } from '../../model/moment.js';
import { titleOf, type Revision } from '../../model/revisions/history.js';
import { useEditor, useLive } from '../context.js';
import { Icon } from '../icons.js';

const SAVED = 'The file is saved as you edit';

interface ListProps {
  readonly revisions: readonly Revision[] | null;
  readonly chosen: Revision | null;
  readonly onChoose: (revision: Revision) => void;
}

export function RevisionList({ revisions, chosen, onChoose }: ListProps): JSX.Element {
  const { live } = useEditor();
  const inNotebook = useLive(live, store => store.kept() !== null, 'kept');
  if (!revisions) return <p className="vgd-quiet vgd-history-none">Loading the revisions…</p>;
  if (revisions.length === 0) {
    return (
      <p className="vgd-quiet vgd-history-none" data-testid="history-empty">
        No revisions yet. {inNotebook ? 'Your edits are stored in the notebook' : SAVED}; a revision
        is what you want to find again.
      </p>
    );
  }
  return (
    <ol className="vgd-revisions" aria-label="Revisions, newest first">
      {revisions.map(revision => (
        <li key={revision.key}>
          <button
            type="button"
            className="vgd-revision"
            aria-pressed={revision.key === chosen?.key}
            data-testid={`revision-${revision.key}`}
            onClick={() => {
              onChoose(revision);
            }}
          >
            <Icon name={revision.kind === 'deployed' ? 'deploy' : 'commit'} size={14} />
            <span className="vgd-revision-title">{titleOf(revision)}</span>
            <span className="vgd-revision-about">
              {revision.kind === 'deployed' && revision.message ? 'deployed, ' : ''}
              {revision.author} ·{' '}
              <time dateTime={iso(revision)}>{momentText(revision.created)}</time>
            </span>
          </button>
        </li>
      ))}
    </ol>
  );
}

function iso({ created }: Revision): string {
  return new Date(created).toISOString();
}
