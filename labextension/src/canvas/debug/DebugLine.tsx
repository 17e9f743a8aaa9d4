/** Renders one debug message or log line with its time, node and value tree. */

import { memo, useState, type JSX } from 'react';
import { nodeLabel } from '../../model/labels.js';
import type { DebugEvent, RunEvent } from '../../model/frames.js';
import type { ValueSource } from '../../model/value.js';
import { useEditor } from '../context.js';
import { Icon } from '../icons.js';
import { ValueTree } from '../values/ValueTree.js';
import { levelOf } from './filter.js';
import { reasonOf } from '../../model/reason.js';

/** The mark of a problem shows its severity instead of the node's color, which may be green. */
const MARKS: Readonly<Record<string, string>> = {
  error: 'var(--vgd-error)',
  warn: 'var(--vgd-warn)'
};

export const DebugLine = memo(function DebugLine({ event }: { event: RunEvent }): JSX.Element {
  switch (event.kind) {
    case 'debug':
      return <Message event={event} />;
    case 'breakpoint':
      return (
        <article className="vgd-line-item" data-level="held" data-testid="breakpoint-hit">
          <Head event={event} detail="paused at a breakpoint" />
          <ValueTree value={event.msg} path={['msg']} source={sourceOf(event.ref, ['msg'])} />
        </article>
      );
    case 'log':
      return (
        <article className="vgd-line-item" data-level={levelOf(event)} data-testid="log-line">
          <Head
            event={event}
            detail={event.count ? `${event.level} · ${event.count} times` : event.level}
          />
          {event.ref === undefined ? (
            <pre className="vgd-plain">{event.text}</pre>
          ) : (
            <ValueTree value={event.value} source={sourceOf(event.ref, ['value'])} />
          )}
        </article>
      );
    case 'display':
      return <article className="vgd-line-item" />;
  }
});

function Message({ event }: { event: DebugEvent }): JSX.Element {
  const { host, live } = useEditor();
  const [whole, setWhole] = useState<{ readonly msg: unknown } | null>(null);
  const path = event.property === 'msg' ? ['msg'] : ['msg', ...event.property.split('.')];
  const showWhole = (): void => {
    if (whole) setWhole(null);
    else if (event.ref === null) setWhole({ msg: event.msg });
    else {
      host.ask('value.get', { ref: event.ref, path: ['msg'] }).then(
        msg => {
          setWhole({ msg });
        },
        (error: unknown) => {
          live.say('error', reasonOf(error));
        }
      );
    }
  };
  return (
    <article className="vgd-line-item" data-testid="debug-message">
      <Head event={event} detail={[event.topic, event.property].filter(Boolean).join(' · ')}>
        {event.property === 'msg' ? null : (
          <button
            type="button"
            aria-pressed={whole !== null}
            title={whole ? `Show ${event.property} only` : 'Show complete message'}
            data-testid="whole-message"
            onClick={showWhole}
          >
            <Icon name="envelope" size={12} />
          </button>
        )}
      </Head>
      {whole ? (
        <ValueTree
          value={whole.msg}
          name="msg"
          path={['msg']}
          source={sourceOf(event.ref, ['msg'])}
          open
        />
      ) : (
        <ValueTree value={event.value} path={path} source={sourceOf(event.ref, ['value'])} />
      )}
    </article>
  );
}

function sourceOf(ref: number | null, path: readonly string[]): ValueSource | undefined {
  return ref === null ? undefined : { ref, path };
}

function Head(props: {
  readonly event: RunEvent;
  readonly detail: string;
  readonly children?: JSX.Element | null;
}): JSX.Element {
  const { event, detail, children } = props;
  const { store, palette, actions, ui } = useEditor();
  const entry = store.getSnapshot().byId.get(event.node);
  const type = entry && palette.get(entry.type);
  const name = event.kind === 'debug' ? event.name : '';
  const label = name || (entry ? nodeLabel(entry, type) : 'flow');
  return (
    <header>
      <time>{clock(event.time)}</time>
      <button
        type="button"
        className="vgd-line-node"
        disabled={!entry}
        title="Show node"
        onClick={() => {
          actions.reveal(event.node);
        }}
      >
        <i
          style={{ background: MARKS[levelOf(event)] ?? type?.color ?? 'var(--vgd-border-strong)' }}
        />
        {label}
      </button>
      <span className="vgd-line-detail">{detail}</span>
      <span className="vgd-line-tools">
        {children}
        {event.node && event.kind !== 'breakpoint' ? (
          <button
            type="button"
            title="Trace this message"
            aria-label="Trace this message"
            data-testid="follow-message"
            onClick={() => {
              ui.set({ panel: 'trace', followed: { node: event.node, time: event.time } });
            }}
          >
            <Icon name="path" size={12} />
          </button>
        ) : null}
        {entry ? (
          <button
            type="button"
            title={`Show only messages from ${label}`}
            aria-label={`Show only messages from ${label}`}
            data-testid="filter-node"
            onClick={() => {
              ui.set({ debug: { ...ui.debug, nodes: event.node } });
            }}
          >
            <Icon name="filter" size={12} />
          </button>
        ) : null}
      </span>
    </header>
  );
}

export function clock(time: number): string {
  const date = new Date(time * 1000);
  const millis = String(date.getMilliseconds()).padStart(3, '0');
  return `${date.toLocaleTimeString(undefined, { hour12: false })}.${millis}`;
}
