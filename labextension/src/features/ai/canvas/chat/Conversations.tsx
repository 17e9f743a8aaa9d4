/** The list of past conversations, newest first. */

import { useCallback, useEffect, useState, type JSX } from 'react';
import type { ChatStore } from '../../model/chat/store.js';
import { parseHeadings, type Heading } from '../../model/chat/turn.js';
import { IconButton } from './buttons.js';

export function Conversations(props: {
  readonly store: ChatStore;
  readonly shown: string;
  readonly onOpen: (conversation: string) => void;
}): JSX.Element {
  const { store, shown } = props;
  const [headings, setHeadings] = useState<readonly Heading[] | null>(null);
  const [deleteId, setDeleteId] = useState('');
  const load = useCallback(async () => {
    setHeadings(parseHeadings(await store.ask('conversations')));
  }, [store]);
  useEffect(() => void store.attempt(load), [store, load]);
  const remove = async (conversation: string): Promise<void> => {
    await store.ask('delete', { conversation });
    if (conversation === shown) await store.open('');
    await load();
  };
  return (
    <nav className="vgd-chat-list" aria-label="Conversations">
      {headings?.length === 0 ? <p className="vgd-chat-note">No conversations yet.</p> : null}
      {headings?.map(({ id, title, time, isOfVisitor }) => (
        <div key={id} aria-current={id === shown} data-testid="chat-conversation">
          <button
            type="button"
            onClick={() => {
              props.onOpen(id);
            }}
          >
            <b>{title || 'Image'}</b>
            <span>
              {new Date(time * 1000).toLocaleString([], {
                dateStyle: 'medium',
                timeStyle: 'short'
              })}
              {isOfVisitor ? ' · page visitor' : ''}
            </span>
          </button>
          {deleteId === id ? (
            <button
              type="button"
              className="vgd-chat-button"
              autoFocus
              data-testid="chat-delete-sure"
              onBlur={() => {
                setDeleteId('');
              }}
              onClick={() => void store.attempt(() => remove(id))}
            >
              Delete permanently
            </button>
          ) : (
            <IconButton
              name="delete"
              icon="trash"
              label={`Delete “${title}”`}
              onClick={() => {
                setDeleteId(id);
              }}
            />
          )}
        </div>
      ))}
    </nav>
  );
}
