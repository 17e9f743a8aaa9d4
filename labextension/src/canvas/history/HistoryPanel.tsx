/** The History panel, which saves, compares and restores revisions. */

import { useCallback, useEffect, useMemo, useState, type JSX } from 'react';
import type { Entry } from '../../model/entry.js';
import { differences } from '../../model/revisions/difference.js';
import { titleOf, type History, type Revision } from '../../model/revisions/history.js';
import { useEditor, useLive, useSnapshot } from '../context.js';
import { DifferenceList } from './DifferenceList.js';
import { reasonOf } from '../../model/reason.js';
import { momentText } from '../../model/time.js';
import { Icon } from '../icons.js';

const NOW = 'now';

export function HistoryPanel(): JSX.Element {
  const { host } = useEditor();
  if (!host.history)
    return <p className="vgd-quiet vgd-history-none">Revisions are not available here.</p>;
  return <Body history={host.history} />;
}

function Body({ history }: { history: History }): JSX.Element {
  const { store, live, ui } = useEditor();
  const { entries } = useSnapshot(store);
  const [revisions, setRevisions] = useState<readonly Revision[] | null>(null);
  const [chosen, setChosen] = useState<Revision | null>(null);
  const [against, setAgainst] = useState(NOW);
  const before = useEntries(history, chosen);
  const other = revisions?.find(({ key }) => key === against) ?? null;
  const loaded = useEntries(history, other);
  const after = against === NOW ? entries : loaded;

  const refresh = useCallback(() => {
    history.list().then(setRevisions, (error: unknown) => {
      setRevisions([]);
      live.say('error', reasonOf(error));
    });
  }, [history, live]);
  useEffect(refresh, [refresh]);

  const diff = useMemo(
    () => (before && after ? differences(before, after) : null),
    [before, after]
  );
  const { set } = ui;
  useEffect(() => {
    set({ comparing: before && after && diff ? { before, after, differences: diff } : null });
    return () => {
      set({ comparing: null });
    };
  }, [before, after, diff, set]);

  const restore = (): void => {
    if (!before || !chosen) return;
    store.change(writer => {
      writer.replace(before);
    });
    setChosen(null);
    live.say('info', `Restored “${titleOf(chosen)}”. Use Undo to revert.`);
  };

  return (
    <div className="vgd-history" data-testid="history">
      <CommitForm
        onCommit={async message => {
          await history.commit(message, entries);
          refresh();
        }}
      />
      <RevisionList
        revisions={revisions}
        chosen={chosen}
        onChoose={revision => {
          setAgainst(NOW);
          setChosen(revision.key === chosen?.key ? null : revision);
        }}
      />
      {chosen && revisions ? (
        <section className="vgd-history-compare" aria-label="Comparison">
          <div className="vgd-history-sides">
            <label>
              <span>compared with</span>
              <select
                data-testid="history-against"
                value={against}
                onChange={event => {
                  setAgainst(event.target.value);
                }}
              >
                <option value={NOW}>current version</option>
                {revisions
                  .filter(({ key }) => key !== chosen.key)
                  .map(revision => (
                    <option key={revision.key} value={revision.key}>
                      {titleOf(revision)}
                    </option>
                  ))}
              </select>
            </label>
            <button
              type="button"
              className="vgd-button"
              data-testid="history-restore"
              disabled={!before}
              onClick={restore}
            >
              Restore
            </button>
          </div>
          {before && after && diff ? (
            <DifferenceList before={before} after={after} differences={diff} />
          ) : (
            <p className="vgd-quiet">Loading…</p>
          )}
        </section>
      ) : null}
    </div>
  );
}

/** Loads the entries of a revision. Null while loading. */
function useEntries(history: History, revision: Revision | null): readonly Entry[] | null {
  const { live } = useEditor();
  const [known, setKnown] = useState<{ key: string; entries: readonly Entry[] } | null>(null);
  useEffect(() => {
    if (!revision) return;
    let cancelled = false;
    history.entries(revision).then(
      entries => {
        if (!cancelled) setKnown({ key: revision.key, entries });
      },
      (error: unknown) => {
        if (!cancelled) live.say('error', reasonOf(error));
      }
    );
    return () => {
      cancelled = true;
    };
  }, [history, revision, live]);
  return revision && known?.key === revision.key ? known.entries : null;
}

/** Saves a revision with a message. */
function CommitForm(props: { readonly onCommit: (message: string) => Promise<void> }): JSX.Element {
  const { live } = useEditor();
  const [message, setMessage] = useState('');
  const [busy, setBusy] = useState(false);
  const commit = async (): Promise<void> => {
    setBusy(true);
    try {
      await props.onCommit(message.trim());
      setMessage('');
    } catch (error) {
      live.say('error', reasonOf(error));
    } finally {
      setBusy(false);
    }
  };
  return (
    <form
      className="vgd-commit"
      onSubmit={event => {
        event.preventDefault();
        void commit();
      }}
    >
      <input
        type="text"
        aria-label="Revision message"
        placeholder="Describe your changes"
        data-testid="commit-message"
        value={message}
        onChange={event => {
          setMessage(event.target.value);
        }}
      />
      <button
        type="submit"
        className="vgd-button vgd-button-primary"
        data-testid="commit"
        disabled={busy}
      >
        Save revision
      </button>
    </form>
  );
}

// The revisions, newest first; one of them may be chosen.

const SAVED = 'The file is saved automatically';

interface ListProps {
  readonly revisions: readonly Revision[] | null;
  readonly chosen: Revision | null;
  readonly onChoose: (revision: Revision) => void;
}

function RevisionList({ revisions, chosen, onChoose }: ListProps): JSX.Element {
  const { live } = useEditor();
  const inNotebook = useLive(live, store => store.kept() !== null, 'kept');
  if (!revisions) return <p className="vgd-quiet vgd-history-none">Loading revisions…</p>;
  if (revisions.length === 0) {
    return (
      <p className="vgd-quiet vgd-history-none" data-testid="history-empty">
        No revisions yet. {inNotebook ? 'Your changes are stored in the notebook' : SAVED}. Save a
        revision to mark a version that you can restore later.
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
