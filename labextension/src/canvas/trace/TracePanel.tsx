/** The Trace panel: a message's path through nodes and workers, with the time of each step. */

import { useEffect, useMemo, useState, type JSX } from 'react';
import { durationText } from '../../model/time.js';
import { numberOf, objectsOf, textOf, type Json } from '../../model/entry.js';
import { endOf, traceSteps, type Step } from '../../model/trace.js';
import { useEditor, useLive } from '../context.js';
import { NodeLink, useNodeName, When } from '../watch/parts.js';
import type { TracedMessage } from '../ui.js';
import { useAnswer } from '../watch/requests.js';

const EVERY_MS = 500;

/** A run traces for 30 s after it was asked to. */
const RENEW_MS = 20_000;

export function TracePanel(): JSX.Element {
  const { live, ui } = useEditor();
  const { running } = useLive(live, store => store.state(), 'state');
  const { followed } = ui;
  if (running && followed) return <Search key={JSON.stringify(followed)} {...followed} />;
  return (
    <p className="vgd-panel-hint">
      While the flow is running, click “Trace this message” next to a debug message or log entry to
      see its path through the flow and its timing.
    </p>
  );
}

/** Polls for the message's trace, and enables tracing of new messages until one is found. */
function Search({ node, time, isNext }: TracedMessage): JSX.Element {
  const [span, setSpan] = useState<Record<string, unknown>>();
  const search = useAnswer(span ? '' : 'trace.find', { at: node, time }, EVERY_MS);
  const [first] = objectsOf(search.value);
  if (first && !span) setSpan(first);
  const isWaiting = search.value !== null && !first && !span;
  const tracing = useAnswer(isWaiting ? 'trace.follow' : '', {}, RENEW_MS);
  const name = useNodeName()(node);
  if (span) return <Waterfall span={span} isLater={!isNext && numberOf(span['start']) > time} />;
  return (
    <p className="vgd-panel-hint" role="status" data-testid="trace-waiting">
      {search.reason ||
        tracing.reason ||
        (isWaiting &&
          `${isNext ? '' : 'This message was not traced. '}Waiting for the next message to reach ${name}…`)}
    </p>
  );
}

function Waterfall(props: { span: Record<string, unknown>; isLater: boolean }): JSX.Element {
  const { span, isLater } = props;
  const { set } = useEditor().ui;
  const trace = textOf(span['trace']);
  const { value } = useAnswer('trace.spans', { trace }, 2 * EVERY_MS);
  // a busy run drops old spans, so keep those already fetched
  const [spans, setSpans] = useState<Json>([]);
  if (value !== spans && objectsOf(value).length >= Math.max(1, objectsOf(spans).length)) {
    setSpans(value);
  }
  const text = JSON.stringify(spans);
  const steps = useMemo(() => traceSteps(JSON.parse(text) as Json), [text]);
  useEffect(() => {
    const marks = steps.map(
      ({ node, startS }) => [node, startS ? `+${durationText(startS)}` : 'start'] as const
    );
    set({ arrivals: new Map(marks.reverse()) });
    return () => {
      set({ arrivals: null });
    };
  }, [set, steps]);
  const totalS = Math.max(0, ...steps.map(endOf));
  return (
    <div className="vgd-panel-body vgd-way" data-testid="trace-panel">
      <header>
        <h3>{durationText(totalS)} total</h3>
        <When seconds={numberOf(span['start'])} />
        <button
          type="button"
          className="vgd-button"
          onClick={() => {
            const time = numberOf(span['start']) + numberOf(span['duration_s']) + 1e-6;
            set({ followed: { node: textOf(span['node']), time, isNext: true } });
          }}
        >
          Next message
        </button>
      </header>
      {isLater ? (
        <p>The selected message was not traced. Showing a later message instead.</p>
      ) : null}
      <ol>
        {steps.map((step, index) => (
          <Row key={step.id} step={step} before={steps[index - 1]} totalS={totalS} />
        ))}
      </ol>
      <p>
        Trace <code>{trace}</code>
      </p>
    </div>
  );
}

function Row(props: { step: Step; before: Step | undefined; totalS: number }): JSX.Element {
  const { startS, durationS, waitS, error, counts, worker, node, isCrossing } = props.step;
  const share = (seconds: number): string => `${(100 * seconds) / (props.totalS || 1)}%`;
  return (
    <li data-failed={error !== ''} data-testid="trace-step">
      {worker && worker !== props.before?.worker ? <h4>On {worker}</h4> : null}
      {isCrossing ? <em>to another worker</em> : <NodeLink id={node} />}
      <small>
        {waitS * 20 > props.totalS ? `waited ${durationText(waitS)} · ` : ''}
        <b>{durationS === null ? 'running' : durationText(durationS)}</b>
      </small>
      <span className="vgd-attempt-track">
        <s style={{ left: share(startS - waitS), width: share(waitS) }} />
        <i style={{ left: `min(${share(startS)}, 100% - 3px)`, width: share(durationS ?? 0) }} />
      </span>
      {error || counts ? <p>{error || counts}</p> : null}
    </li>
  );
}
