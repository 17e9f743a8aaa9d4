/** A pane of the data panel: a port's messages as a table, image or list, or a node's errors. */

import { memo, useMemo, useRef, useState, type JSX, type PropsWithChildren } from 'react';
import { isObject, textOf, type Entry, type JsonObject } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import {
  gapText,
  grouped,
  newestOf,
  ownWarnings,
  pathsTo,
  runningId,
  type DataMessage,
  type DataPort,
  type NodeData
} from '../../model/nodeData.js';
import { offlinePage } from '../../model/offlinePage.js';
import { outputLabel } from '../../model/palette.js';
import { reasonOf } from '../../model/reason.js';
import { useServices, useLive, useSnapshot } from '../context.js';
import { clock } from '../debug/DebugLine.js';
import { VirtualList } from '../debug/VirtualList.js';
import { NEW_CELL, type NewCellRequest } from '../host.js';
import { Icon } from '../icons.js';
import { Bundle } from '../values/Bundle.js';
import { ValueTree } from '../values/ValueTree.js';
import { useAnswer } from '../watch/requests.js';
import { Grid, SearchBox, type Query, type TraceRow } from './Grid.js';
import { PaneTools } from './PaneTools.js';
import { useIsLocal } from './useRowViews.js';
import { useSize } from './useSize.js';
import { useWarnings } from './Warnings.js';

interface PaneProps {
  /** The id in the run. */
  readonly node: string;
  readonly entry: Entry;
  readonly data: NodeData;
  readonly side: 'in' | 'out';
  readonly isTitled: boolean;
  readonly onTrace: TraceRow | undefined;
}

const SHARED =
  'This value contains an object that was not copied, so downstream nodes may have changed it.';

const TIME_OF_READING = { dateStyle: 'medium', timeStyle: 'short' } as const;

const LEGEND_HEIGHT = 24;

const keyOf = ({ sender, port }: DataPort): string => `${sender}/${port}`;

export function DataPane(props: PaneProps): JSX.Element {
  const { node, entry, data, side, isTitled, onTrace } = props;
  const ports = side === 'in' ? data.inputs : data.outputs;
  const portLabel = usePortLabel(entry, side);
  const [portKey, setPortKey] = useState('');
  const [ref, setRef] = useState('');
  const [isList, setIsList] = useState(false);
  const [query, setQuery] = useState<Query>({ search: '', sort: null });
  const port =
    ports.find(each => keyOf(each) === portKey) ?? ports.find(each => each.count > 0) ?? ports[0];
  const message = port?.messages.find(each => each.ref === ref) ?? port?.messages.at(-1);
  const isChart = side === 'out' && data.has_display && !message;
  const ownKind = message?.is_page ? 'page' : message?.kind;
  const kind = isList ? 'message' : ownKind;
  const { store, live, host } = useServices();
  const isRunning = useLive(live, view => view.verdict()?.state === 'running', 'state');
  const sender = side === 'out' ? entry.id : (port?.sender ?? '');
  const origin =
    port && store.getSnapshot().byId.has(sender)
      ? { node: sender, port: port.port, ...(side === 'in' && { target: entry.id }) }
      : undefined;
  const warnings = useWarnings(side === 'out' ? ownWarnings(message, data) : [], { node });
  const notes = [port && gapText(port), kind !== 'message' && message && noteOf(message)];
  return (
    <div className="vgd-data-pane" data-testid={`data-pane-${side}`}>
      <PaneTools>
        {isTitled ? <strong>{side === 'in' ? 'Input' : 'Output'}</strong> : null}
        {port && ports.length > 1 ? (
          <select
            aria-label={side === 'in' ? 'Source node' : 'Output'}
            data-testid="data-port"
            value={keyOf(port)}
            onChange={event => {
              setPortKey(event.target.value);
            }}
          >
            {ports.map(each => (
              <option key={keyOf(each)} value={keyOf(each)}>
                {portLabel(each)} ({grouped(each.count)})
              </option>
            ))}
          </select>
        ) : port && side === 'in' ? (
          <span className="vgd-quiet">{portLabel(port)}</span>
        ) : null}
        {port && message && kind !== 'message' && port.messages.length > 1 ? (
          <select
            aria-label="Message"
            value={message.ref === ref ? ref : ''}
            onChange={event => {
              setRef(event.target.value);
            }}
          >
            <option value="">Latest message</option>
            {port.messages.toReversed().map(each => (
              <option key={each.ref} value={each.ref}>
                #{each.number > 0 ? grouped(each.number) : '?'} at {clock(each.time)}
              </option>
            ))}
          </select>
        ) : null}
        {kind === 'table' && data.may_search !== false ? (
          <SearchBox query={query} onQuery={setQuery} />
        ) : null}
        {warnings.button}
        {side === 'out' && data.reads_outside && message ? (
          <span
            className="vgd-quiet"
            title="Run the flow to read again."
            data-testid="data-read-at"
          >
            Read {new Date(message.time * 1000).toLocaleString([], TIME_OF_READING)}
          </span>
        ) : null}
        <span className="vgd-spring" />
        {ownKind && ownKind !== 'message' && !host.capabilities.rows ? (
          <button
            type="button"
            className="vgd-button"
            data-testid="data-as-list"
            onClick={() => {
              setIsList(!isList);
            }}
          >
            {isList ? `Show ${ownKind}` : 'Show messages'}
          </button>
        ) : null}
        {message ? <NewCellButton node={node} message={message} /> : null}
      </PaneTools>
      {notes.filter(Boolean).map(text => (
        <p key={String(text)} className="vgd-data-note" data-testid="data-note">
          {text}
        </p>
      ))}
      {warnings.list}
      {isChart ? (
        <Picture key={newestOf(data.inputs)} question="data.display" args={{ node }} isLive />
      ) : !port || !message ? (
        <p className="vgd-panel-hint">
          {port?.count
            ? ''
            : isRunning
              ? 'Running…'
              : `Nothing was ${side === 'in' ? 'received' : 'sent'}.`}
        </p>
      ) : kind === 'table' ? (
        <Grid
          key={message.ref}
          {...{ node, origin, query, onTrace }}
          table={message.ref}
          onQuery={setQuery}
        />
      ) : kind === 'page' ? (
        <Page args={{ node, ref: message.ref, path: ['payload'] }} />
      ) : kind === 'image' ? (
        <Picture question="data.bundle" args={{ node, ref: message.ref, path: ['payload'] }} />
      ) : (
        <MessageList node={node} messages={port.messages} />
      )}
    </div>
  );
}

/** A port's messages, newest first. A busy flow replaces all of them with each refresh. */
const MessageList = memo(function MessageList(props: {
  readonly node: string;
  readonly messages: readonly DataMessage[];
}): JSX.Element {
  const messages = props.messages.toReversed();
  const render = (index: number): JSX.Element | undefined => {
    const each = messages[index];
    return (
      each && (
        <div className="vgd-line-item" role="listitem" key={each.ref}>
          <header>
            <time>{clock(each.time)}</time>
            <span className="vgd-line-detail">#{each.number > 0 ? grouped(each.number) : '?'}</span>
          </header>
          <MessageTree node={props.node} message={each} isOpen={index === 0} />
        </div>
      )
    );
  };
  const keys = messages.map(each => each.number);
  return <VirtualList {...{ keys, render }} role="list" label="Messages" testId="data-list" />;
});

/** The last errors of a node, newest first, each with the message that it failed on. */
export function Errors(props: PropsWithChildren<Pick<PaneProps, 'node' | 'data'>>): JSX.Element {
  const { node, data, children } = props;
  const { errors, error_count: count } = data;
  return (
    <div className="vgd-data-pane">
      {count > errors.length ? (
        <p className="vgd-data-note">
          Showing the last {errors.length} of {grouped(count)} errors.
        </p>
      ) : null}
      <div className="vgd-log" data-testid="data-error-list" tabIndex={0} role="list">
        {errors.toReversed().map(({ text, time, message }, index) => (
          <div className="vgd-line-item" role="listitem" key={count - index}>
            <header>
              <time>{clock(time)}</time>
            </header>
            <p className="vgd-data-failure">{text}</p>
            {index === 0 ? children : null}
            {message ? <MessageTree node={node} message={message} isOpen={index === 0} /> : null}
          </div>
        ))}
      </div>
    </div>
  );
}

function noteOf(message: DataMessage): string {
  return message.omitted || (message.is_shared ? SHARED : '');
}

function MessageTree(props: {
  readonly node: string;
  readonly message: DataMessage;
  readonly isOpen: boolean;
}): JSX.Element {
  const { node, message, isOpen } = props;
  const source = useMemo(() => ({ node, ref: message.ref, path: [] }), [node, message.ref]);
  return (
    <>
      {noteOf(message) ? <p className="vgd-data-note">{noteOf(message)}</p> : null}
      <ValueTree
        value={message.preview}
        name="msg"
        path={['msg']}
        source={source}
        open={isOpen}
        openKey="payload"
      />
    </>
  );
}

function usePortLabel(entry: Entry, side: 'in' | 'out'): (port: DataPort) => string {
  const { store, palette } = useServices();
  const { entries, byId } = useSnapshot(store);
  return ({ sender, port }) => {
    const isSender = (each: Entry): boolean =>
      sender.endsWith(`-${each.id}`) &&
      pathsTo(entries, each).some(path => runningId(path) === sender);
    const from = byId.get(sender) ?? entries.find(isSender);
    const type = from && palette.get(from.type);
    const name = from ? nodeLabel(from, type) : 'another part of the flow';
    if (side === 'out') {
      const own = outputLabel(entry, palette.get(entry.type), port);
      return sender ? `${own}, from ${name}` : own;
    }
    if (!sender) return 'Sent directly';
    const hasSeveral = Array.isArray(from?.['wires']) && from['wires'].length > 1;
    return `From ${name}${from && hasSeveral ? `, ${outputLabel(from, type, port)}` : ''}`;
  };
}

/** A chart or an image that fills the pane. */
function Picture(props: {
  readonly question: string;
  readonly args: JsonObject;
  /** Also shows the node's later displays. */
  readonly isLive?: boolean;
}): JSX.Element {
  const { live } = useServices();
  const { value, reason } = useAnswer(props.question, props.args, 0);
  const node = textOf(props.args['node']);
  const shown = useLive(live, view => view.display(node), 'displays');
  const before = useRef(shown);
  const bundle = props.isLive && shown && shown !== before.current ? shown.bundle : value;
  const box = useRef<HTMLDivElement>(null);
  const { width, height } = useSize(box);
  return (
    <div className="vgd-data-picture" data-testid="data-picture" ref={box}>
      {isObject(bundle) ? (
        <Bundle
          bundle={bundle}
          width={Math.min(width, 3 * height)}
          height={Math.max(0, height - LEGEND_HEIGHT)}
        />
      ) : (
        <p className="vgd-panel-hint">{reason || 'Loading…'}</p>
      )}
    </div>
  );
}

/** An HTML page, whose scripts can access neither the editor nor the network. */
function Page({ args }: { readonly args: JsonObject }): JSX.Element {
  const { value, reason } = useAnswer('data.text', args, 0);
  if (typeof value !== 'string') return <p className="vgd-panel-hint">{reason || 'Loading…'}</p>;
  return (
    <iframe
      className="vgd-data-page"
      title="Page"
      data-testid="data-page"
      sandbox="allow-scripts"
      srcDoc={offlinePage(value)}
    />
  );
}

/** Puts the payload into a variable, in a new cell; only a kernel's values can get there. */
function NewCellButton(props: { node: string; message: DataMessage }): JSX.Element | null {
  const { host, live, scope } = useServices();
  if (!useIsLocal() || !host.capabilities.parts) return null;
  const add = async (button: Element): Promise<void> => {
    try {
      const code = textOf(
        await host.ask('data.cell', { node: props.node, ref: props.message.ref })
      );
      if (host.newCell) {
        await host.newCell(code);
        return;
      }
      const detail: NewCellRequest = { code };
      const about = { detail, bubbles: true, composed: true, cancelable: true };
      if (button.dispatchEvent(new CustomEvent(NEW_CELL, about))) {
        await navigator.clipboard.writeText(code);
        live.say('info', 'Code copied. Paste it into a cell.');
      }
    } catch (error) {
      live.say('error', reasonOf(error));
    }
  };
  return (
    <button
      type="button"
      className="vgd-button vgd-data-new-cell"
      aria-label="Use in new cell"
      title="Assign this value to a variable in a new cell"
      data-testid="data-new-cell"
      onClick={event => void add(scope().root ?? event.currentTarget)}
    >
      <Icon name="notebook" size={12} /> <span>Use in new cell</span>
    </button>
  );
}
