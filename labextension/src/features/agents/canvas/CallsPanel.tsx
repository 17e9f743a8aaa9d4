/** The Calls panel: the dead-letter queue, with Resend and Discard, and the recent calls. */

import { useState, type JSX, type ReactNode } from 'react';
import { durationText } from '../../../model/time.js';
import { parseCalls, parseLetters, type Call, type DeadLetter } from '../model/calls.js';
import { useEditor, useLive } from '../../../canvas/context.js';
import { NodeLink, When } from '../../../canvas/watch/parts.js';
import { ValueTree } from '../../../canvas/values/ValueTree.js';
import { askOrNotify, useAnswer } from '../../../canvas/watch/requests.js';

const EVERY_MS = 1000;

/** Page size for dead letters and calls. */
const PAGE = 30;

type Decide = (question: 'calls.again' | 'calls.drop', ids: string[] | null) => void;

export function CallsPanel(): JSX.Element {
  const { live } = useEditor();
  const { running } = useLive(live, store => store.state(), 'state');
  if (running) return <Lists />;
  return (
    <p className="vgd-panel-hint">
      Calls and the dead-letter queue are shown while the flow is running.
    </p>
  );
}

function Lists(): JSX.Element {
  const { host, live } = useEditor();
  const [limit, setLimit] = useState(PAGE);
  const waiting = useAnswer('calls.letters', { most: limit }, EVERY_MS);
  const letters = parseLetters(waiting.value);
  const calls = parseCalls(useAnswer('calls.recent', { most: PAGE }, EVERY_MS).value);
  const hasMore = letters.length >= limit;
  const decide: Decide = (question, ids) => {
    void askOrNotify(host, live, question, { ids }).then(waiting.refresh);
  };
  return (
    <div className="vgd-panel-body vgd-log" data-testid="calls-panel">
      <h3 className="vgd-log-title" aria-live="polite">
        Dead-letter queue{letters.length > 0 ? ` (${letters.length}${hasMore ? '+' : ''})` : ''}
      </h3>
      {waiting.reason || letters.length === 0 ? (
        <p className="vgd-panel-hint">{waiting.reason || 'No failed calls.'}</p>
      ) : null}
      {letters.length > 1 ? <DeadLetterActions ids={null} decide={decide} /> : null}
      {letters.map(letter => (
        <DeadLetterItem key={letter.id} letter={letter} decide={decide} />
      ))}
      {hasMore ? (
        <button
          type="button"
          className="vgd-button vgd-questions-more"
          onClick={() => {
            setLimit(limit * 4);
          }}
        >
          Show more
        </button>
      ) : null}
      <h3 className="vgd-log-title">Recent calls</h3>
      {calls.length === 0 ? (
        <p className="vgd-panel-hint">Requests made by call, MCP, and A2A nodes appear here.</p>
      ) : null}
      {calls.map(call => (
        <article
          key={call.key}
          className="vgd-line-item"
          data-level={call.attempts.at(-1)?.code ? 'warn' : undefined}
          data-testid="recent-call"
        >
          <header>
            <NodeLink id={call.node} />
            <span className="vgd-line-detail">{call.attempts.at(-1)?.code}</span>
            <When seconds={call.timeS} />
          </header>
          <Attempts call={call}>{call.address}</Attempts>
        </article>
      ))}
    </div>
  );
}

function DeadLetterItem({ letter, decide }: { letter: DeadLetter; decide: Decide }): JSX.Element {
  const { id, error, payload, call } = letter;
  return (
    <article className="vgd-line-item" data-level="error" data-testid="dead-letter">
      <header>
        <NodeLink id={call.node} />
        <span className="vgd-line-detail" />
        <When seconds={call.timeS} />
      </header>
      <p className="vgd-letter-error">{error}</p>
      <ValueTree name="payload" value={payload} />
      {call.attempts.length > 0 ? <Attempts call={call}>Attempts</Attempts> : null}
      <DeadLetterActions ids={[id]} decide={decide} />
    </article>
  );
}

/** Resend and Discard buttons. Discarding cannot be undone, so it needs confirmation. */
function DeadLetterActions({ ids, decide }: { ids: string[] | null; decide: Decide }): JSX.Element {
  const [isSure, setSure] = useState(false);
  const all = ids ? '' : ' all';
  return (
    <div className="vgd-question-actions" data-all={!ids}>
      <button
        type="button"
        className="vgd-button"
        onClick={() => {
          decide('calls.again', ids);
        }}
      >
        Resend{all}
      </button>
      <button
        type="button"
        className="vgd-button"
        onBlur={() => {
          setSure(false);
        }}
        onClick={() => {
          if (isSure) decide('calls.drop', ids);
          setSure(!isSure);
        }}
      >
        {isSure ? `Discard${all} permanently?` : `Discard${all}`}
      </button>
    </div>
  );
}

/** A call as a row that expands to a timeline of its attempts. */
function Attempts({ call, children }: { call: Call; children: ReactNode }): JSX.Element {
  const share = (ms: number): string => `${(100 * ms) / Math.max(call.ms, 0.01)}%`;
  const count = call.attempts.length;
  return (
    <details className="vgd-attempts">
      <summary>
        <span>{children}</span>
        <small>
          {count > 1 ? `${count} attempts, ` : ''}
          {durationText(call.ms / 1000)}
        </small>
      </summary>
      <ol>
        {call.attempts.map(({ startMs, ms, code, error }, index) => (
          <li key={index} data-failed={code !== ''} title={error} data-testid="attempt">
            <span>{code || 'succeeded'}</span>
            <span className="vgd-attempt-track">
              <i style={{ left: `min(${share(startMs)}, 100% - 3px)`, width: share(ms) }} />
            </span>
            <small>{durationText(ms / 1000)}</small>
          </li>
        ))}
      </ol>
      <p>
        Trace <code>{call.traceId}</code>
      </p>
    </details>
  );
}
