/** A graph thread as a row that expands to its checkpoints, from which it can be resumed. */

import { useState, type JSX } from 'react';
import type { JsonObject } from '../../../../model/entry.js';
import { parseCheckpoints, type Checkpoint, type Thread } from '../../model/threads.js';
import { useEditor } from '../../../../canvas/context.js';
import { Icon } from '../../../../canvas/icons.js';
import { ValueTree } from '../../../../canvas/values/ValueTree.js';
import { askOrNotify, useAnswer } from '../../../../canvas/watch/requests.js';
import { NodeLink, useNodeName, When } from '../../../../canvas/watch/parts.js';

/** Polling interval for the checkpoints of an expanded thread. */
const EVERY_MS = 1000;

type Act = (question: string, args?: JsonObject) => void;

export function ThreadRow(props: {
  readonly thread: Thread;
  readonly withGraph: boolean;
  readonly open: boolean;
  readonly onToggle: () => void;
  readonly onChanged: () => void;
}): JSX.Element {
  const { thread, open } = props;
  const { host, live } = useEditor();
  const name = useNodeName();
  const act: Act = (question, args = {}) => {
    const about = { thread: thread.name, node: thread.node, ...args };
    void askOrNotify(host, live, question, about).then(props.onChanged);
  };
  return (
    <section className="vgd-thread" data-testid={`thread-${thread.name}`}>
      <button
        type="button"
        className="vgd-scope-head"
        aria-expanded={open}
        onClick={props.onToggle}
      >
        <Icon name={open ? 'down' : 'right'} size={11} />
        <b title={thread.name}>{thread.name}</b>
        {props.withGraph ? <span className="vgd-quiet">{name(thread.node)}</span> : null}
        <span className="vgd-spring" />
        <span className="vgd-thread-status" data-status={thread.status}>
          {thread.status}
        </span>
        <When seconds={thread.updatedS} />
      </button>
      {thread.status === 'failed' ? (
        <div className="vgd-line-item" data-level="error">
          {thread.failedNode ? <NodeLink id={thread.failedNode} /> : null}
          <p className="vgd-thread-error">{thread.error}</p>
          <button
            type="button"
            className="vgd-button"
            title="Retry the failed step"
            data-testid="thread-retry"
            onClick={() => {
              act('graph.retry');
            }}
          >
            <Icon name="refresh" size={12} />
            Retry
          </button>
        </div>
      ) : null}
      {open ? <Checkpoints thread={thread} act={act} /> : null}
    </section>
  );
}

function Checkpoints({ thread, act }: { thread: Thread; act: Act }): JSX.Element {
  const about = { thread: thread.name, node: thread.node };
  const { value, reason } = useAnswer('graph.history', about, EVERY_MS);
  const checkpoints = parseCheckpoints(value);
  const [chosen, setChosen] = useState('');
  const [isSure, setSure] = useState(false);
  const name = useNodeName();
  const isRunning = thread.status === 'running';
  return (
    <>
      {reason ? <p className="vgd-panel-hint">{reason}</p> : null}
      <ol className="vgd-steps">
        {checkpoints.map(checkpoint => (
          <li key={checkpoint.id} data-current={checkpoint.isCurrent} data-testid="checkpoint">
            <button
              type="button"
              className="vgd-step-head"
              aria-expanded={chosen === checkpoint.id}
              title={
                checkpoint.isCurrent ? 'Show state' : 'Superseded by a rerun from an earlier step'
              }
              onClick={() => {
                setChosen(chosen === checkpoint.id ? '' : checkpoint.id);
              }}
            >
              <span>
                {checkpoint.next.length > 0 ? checkpoint.next.map(name).join(', ') : 'End'}
                {checkpoint.asks ? ' · question' : ''}
              </span>
              <When seconds={checkpoint.timeS} />
            </button>
            {chosen === checkpoint.id ? (
              <State about={about} checkpoint={checkpoint} isRunning={isRunning} act={act} />
            ) : null}
          </li>
        ))}
      </ol>
      <footer>
        <span className="vgd-quiet">
          {checkpoints.length === 1
            ? 'To see every step, set Checkpoints on the langgraph node.'
            : ''}
        </span>
        <button
          type="button"
          className="vgd-button"
          disabled={isRunning}
          data-testid="thread-forget"
          onBlur={() => {
            setSure(false);
          }}
          onClick={() => {
            if (isSure) act('graph.forget');
            setSure(!isSure);
          }}
        >
          <Icon name="trash" size={12} />
          {isSure ? 'Delete permanently?' : 'Delete'}
        </button>
      </footer>
    </>
  );
}

function State(props: {
  readonly about: JsonObject;
  readonly checkpoint: Checkpoint;
  readonly isRunning: boolean;
  readonly act: Act;
}): JSX.Element {
  const { id, next } = props.checkpoint;
  const { value, reason } = useAnswer('graph.state', { ...props.about, checkpoint: id }, 0);
  return (
    <div className="vgd-step-state" data-testid="checkpoint-state">
      {value === null ? reason : <ValueTree value={value} open />}
      {next.length > 0 ? (
        <button
          type="button"
          className="vgd-button"
          disabled={props.isRunning}
          title="Rerun this step and all later steps with this state"
          data-testid="checkpoint-go-on"
          onClick={() => {
            props.act('graph.go_on', { checkpoint: id });
          }}
        >
          <Icon name="run" size={12} />
          Resume from here
        </button>
      ) : null}
    </div>
  );
}
