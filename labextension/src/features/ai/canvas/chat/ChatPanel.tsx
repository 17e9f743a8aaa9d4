/** The sidebar panel for chatting with a `chat in` node of the current run or deployment. */

import {
  useEffect,
  useMemo,
  useRef,
  useState,
  useSyncExternalStore,
  type JSX,
  type ReactNode
} from 'react';
import { addChatEnds, ANSWERING, nodesOf } from '../../model/chat/wiring.js';
import type { AskChat } from '../../model/chat/turn.js';
import { labelOf, type Entry, type JsonObject } from '../../../../model/entry.js';
import type { FlowStore } from '../../../../model/flow.js';
import { builtinType } from '../../../../model/palette.js';
import { putTest, testsOf } from '../../../../model/pins.js';
import { useEditor, useLive, useSnapshot } from '../../../../canvas/context.js';
import { Chat, createChatStore, Empty } from './Chat.js';
import { LexerContext, type ChatExtras } from './lexer.js';

/** The server answers a canvas's requests in order, so a long poll must not delay the others. */
const WAIT_S = 0.4;

/** Requests that change state. Users with view-only access can make all other requests. */
const WRITE_REQUESTS = ['delete', 'rate', 'reply', 'say', 'stop'];

/** The last conversation by flow and node, restored when the panel is reopened. */
const shownBefore = new WeakMap<FlowStore, Map<string, string>>();

export function ChatPanel(): JSX.Element {
  const { store, live, host, palette } = useEditor();
  const { entries } = useSnapshot(store);
  const state = useLive(live, now => now.state(), 'state');
  const [chosen, setChosen] = useState('');
  const nodes = nodesOf(entries, palette, ['chat in']);
  const node = nodes.find(({ id }) => id === chosen) ?? nodes[0];
  if (!node) return <Unwired candidates={nodesOf(entries, palette, ANSWERING)} />;
  if (
    !entries.some(({ type }) => ['chat out', ...ANSWERING].includes(builtinType(palette, type)))
  ) {
    return <Hint text="Add a chat out node. Messages that reach it are sent as the response." />;
  }
  if (!state.running || state.waits) {
    return (
      <Hint text={state.waits ? state.message : 'Run the flow to start chatting.'}>
        {host.capabilities.run && !state.waits ? (
          <Action name="run" onClick={host.run.bind(host)}>
            Run flow
          </Action>
        ) : null}
      </Hint>
    );
  }
  const chooser = (
    <select
      aria-label="Chat in node"
      value={node.id}
      onChange={event => {
        setChosen(event.target.value);
      }}
    >
      {nodes.map((each, index) => (
        <option key={each.id} value={each.id}>
          {labelOf(each, `chat in ${index + 1}`)}
        </option>
      ))}
    </select>
  );
  return <NodeChat key={node.id} node={node.id} head={nodes.length > 1 ? chooser : undefined} />;
}

function NodeChat({ node, head }: { node: string; head: ReactNode }): JSX.Element {
  const { store, live, host } = useEditor();
  const { where, edited, message } = useLive(live, now => now.state(), 'state');
  const hostNow = useRef(host);
  useEffect(() => {
    hostNow.current = host;
  }, [host]);
  const [chat, shown] = useMemo(() => {
    const conversations = shownBefore.get(store) ?? new Map<string, string>();
    shownBefore.set(store, conversations);
    const ask: AskChat = (name, args = {}) =>
      hostNow.current.ask(WRITE_REQUESTS.includes(name) ? 'node.do' : 'node.read', {
        node,
        name,
        args
      });
    const onShown = (conversation: string): void => void conversations.set(node, conversation);
    return [createChatStore({ ask, waitS: WAIT_S, onShown }), conversations] as const;
  }, [store, node]);
  useEffect(() => {
    void chat.open(shown.get(node) ?? '');
    return () => {
      chat.close();
    };
  }, [chat, shown, node, where, edited, message]); // another run may have another greeting or file

  const [extras, setExtras] = useState<Partial<ChatExtras>>({});
  useEffect(() => {
    hostNow.current.extras().then(
      loaded => {
        setExtras(loaded as Partial<ChatExtras>);
      },
      () => undefined // answers stay plain text
    );
  }, []);

  const { about, problem } = useSyncExternalStore(chat.subscribe, chat.getSnapshot);
  const saveCase = async (name: string, isLive: boolean): Promise<void> => {
    if (testsOf(store.getSnapshot().entries).some(test => test.name === name)) {
      throw new Error(`A test case named “${name}” already exists. Choose a different name.`);
    }
    const { conversation } = chat.getSnapshot();
    const raw = (await chat.ask('case', { conversation, name, live: isLive })) as JsonObject;
    store.change(writer => {
      putTest(writer, raw);
    });
  };
  if (edited && !about && problem) {
    const again = where === 'kernel' ? 'Restart' : 'Deploy';
    return <Hint text={`This chat in node is not running yet. ${again} the flow.`} />;
  }
  return (
    <LexerContext.Provider value={extras.lexMarkdown ?? null}>
      <Chat store={chat} head={head} saveCase={host.readOnly ? undefined : saveCase} />
    </LexerContext.Provider>
  );
}

function Unwired({ candidates }: { candidates: readonly Entry[] }): JSX.Element {
  const { store, palette, host, live } = useEditor();
  if (candidates.length === 0 || host.readOnly) {
    return (
      <Hint text="To chat with this flow, add a chat, agent, or answer node, or connect any nodes between a chat in node and a chat out node." />
    );
  }
  const wire = (node: Entry): void => {
    store.change(writer => {
      addChatEnds(writer, palette, node);
    });
    if (host.capabilities.run && live.state().where === 'kernel') host.run();
  };
  return (
    <Hint text="This adds and connects a chat in node and a chat out node.">
      {candidates.map(node => (
        <Action
          key={node.id}
          name="wire"
          onClick={() => {
            wire(node);
          }}
        >
          Chat with “{labelOf(node)}”
        </Action>
      ))}
    </Hint>
  );
}

function Hint({ text, children }: { text: string; children?: ReactNode }): JSX.Element {
  return (
    <div className="vgd-chat" data-testid="chat-hint">
      <Empty>
        <p className="vgd-chat-note">{text}</p>
        {children}
      </Empty>
    </div>
  );
}

function Action(props: { name: string; onClick: () => void; children: ReactNode }): JSX.Element {
  return (
    <button
      type="button"
      className="vgd-chat-button"
      data-main
      data-testid={`chat-${props.name}`}
      onClick={props.onClick}
    >
      {props.children}
    </button>
  );
}
