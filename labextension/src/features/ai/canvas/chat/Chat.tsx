/** The chat component, used in the canvas sidebar, in a cell output and on the chat page. */

import { useEffect, useRef, useState, useSyncExternalStore, type JSX, type ReactNode } from 'react';
import { ChatStore, type ChatOptions, type ChatState } from '../../model/chat/store.js';
import { isOpen } from '../../model/chat/turn.js';
import { Icon } from '../../../../canvas/icons.js';
import { IconButton } from './buttons.js';
import { CaseForm } from './CaseForm.js';
import { Composer } from './Composer.js';
import { Conversations } from './Conversations.js';
import { TurnView } from './TurnView.js';

/** Auto-scroll stops when the user scrolls up further than this. */
const NEAR_END_PX = 40;

export function createChatStore(options: Omit<ChatOptions, 'pause'>): ChatStore {
  return new ChatStore({ ...options, pause: ms => new Promise(done => setTimeout(done, ms)) });
}

export function Chat(props: {
  readonly store: ChatStore;
  /** Replaces the title. */
  readonly head?: ReactNode;
  /** Adds the conversation to the flow's test cases; absent where the flow cannot be changed. */
  readonly saveCase?: ((name: string, isLive: boolean) => Promise<unknown>) | undefined;
}): JSX.Element {
  const { store, saveCase } = props;
  const state = useSyncExternalStore(store.subscribe, store.getSnapshot);
  const [view, setView] = useState<'chat' | 'list' | 'case' | 'saved'>('chat');
  const root = useRef<HTMLElement>(null);
  const toggle = (other: 'list' | 'case'): void => {
    setView(view === other ? 'chat' : other);
  };
  const open = (conversation: string): void => {
    setView('chat');
    void store.open(conversation);
    root.current?.querySelector('textarea')?.focus();
  };
  const save = async (name: string, isLive: boolean): Promise<void> => {
    await saveCase?.(name, isLive);
    setView('saved');
  };
  const close = (): void => {
    setView('chat');
  };
  useEffect(close, [state.turns.length]);
  return (
    <section
      ref={root}
      className="vgd-chat"
      aria-label="Chat"
      data-testid="chat"
      data-lm-suppress-shortcuts
    >
      <div className="vgd-chat-head">
        {props.head ?? <b>{state.about?.title}</b>}
        {saveCase ? (
          <IconButton
            name="case"
            icon="flask"
            label="Save as test case"
            pressed={view === 'case'}
            disabled={state.turns.length === 0 || isOpen(state.turns.at(-1))}
            onClick={() => {
              toggle('case');
            }}
          />
        ) : null}
        <IconButton
          name="earlier"
          icon="history"
          label="Conversation history"
          pressed={view === 'list'}
          onClick={() => {
            toggle('list');
          }}
        />
        <IconButton
          name="new"
          icon="plus"
          label="New conversation"
          onClick={() => {
            open('');
          }}
        />
      </div>
      {view === 'case' ? (
        <CaseForm
          name={state.turns[0]?.text.slice(0, 80) ?? ''}
          onSave={(name, isLive) => void store.attempt(() => save(name, isLive))}
          onCancel={close}
        />
      ) : null}
      {view === 'list' ? (
        <Conversations store={store} shown={state.conversation} onOpen={open} />
      ) : (
        <Log store={store} state={state} />
      )}
      {view === 'saved' ? (
        <Notice role="status" text="Saved to the flow’s test cases." onClose={close} />
      ) : null}
      {state.problem ? (
        <Notice
          role="alert"
          text={state.problem}
          onClose={() => {
            store.dismiss();
          }}
        />
      ) : null}
      <Composer store={store} state={state} />
    </section>
  );
}

/** The placeholder of a chat without messages. */
export function Empty({ children }: { children: ReactNode }): JSX.Element {
  return (
    <div className="vgd-chat-empty">
      <span>
        <Icon name="chat" size={22} />
      </span>
      {children}
    </div>
  );
}

function Log({ store, state }: { store: ChatStore; state: ChatState }): JSX.Element {
  const log = useRef<HTMLDivElement>(null);
  const isAtEnd = useRef(true);
  const lastTop = useRef(0);
  const { turns, conversation, about } = state;
  useEffect(() => {
    isAtEnd.current = true;
  }, [turns.length, conversation]);
  useEffect(() => {
    const box = log.current;
    if (!box?.firstElementChild) return;
    const observer = new ResizeObserver(() => {
      if (isAtEnd.current) box.scrollTop = box.scrollHeight;
    });
    observer.observe(box);
    observer.observe(box.firstElementChild);
    return () => {
      observer.disconnect();
    };
  }, []);
  return (
    <div
      ref={log}
      className="vgd-chat-log"
      role="log"
      aria-label="Conversation"
      tabIndex={0}
      onScroll={({ currentTarget: { scrollTop, scrollHeight, clientHeight } }) => {
        if (scrollHeight - scrollTop - clientHeight < NEAR_END_PX) isAtEnd.current = true;
        else if (scrollTop < lastTop.current) isAtEnd.current = false;
        lastTop.current = scrollTop;
      }}
      onClick={({ target }) => {
        if ((target as Element).closest('summary')) isAtEnd.current = false;
      }}
    >
      <div>
        {turns.map((turn, index) => (
          <TurnView key={turn.id} store={store} turn={turn} isLast={index === turns.length - 1} />
        ))}
        {about && !conversation ? (
          <Empty>
            <p>{about.greeting}</p>
          </Empty>
        ) : null}
      </div>
    </div>
  );
}

function Notice(props: {
  role: 'alert' | 'status';
  text: string;
  onClose: () => void;
}): JSX.Element {
  return (
    <div className="vgd-chat-notice" role={props.role} data-testid="chat-notice">
      <p>{props.text}</p>
      <IconButton name="dismiss" icon="close" label="Dismiss" onClick={props.onClose} />
    </div>
  );
}
