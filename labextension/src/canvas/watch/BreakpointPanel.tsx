/** The Breakpoints panel, which manages breakpoints and edits or discards paused messages. */

import { useState, type JSX } from 'react';
import { isObject, type Json, type JsonObject } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import { reasonOf } from '../../model/reason.js';
import {
  parseDebugger,
  type Breakpoint,
  type DebugPlace,
  type HeldMessage
} from '../../model/debugger.js';
import { CommandButton } from '../CommandButton.js';
import { useEditor, useLive, useSnapshot } from '../context.js';
import { Icon } from '../icons.js';
import { ValueTree } from '../values/ValueTree.js';
import { askDebugger, askOrNotify } from './requests.js';
import { JsonDraft } from './JsonDraft.js';

export function BreakpointPanel(): JSX.Element {
  const { live } = useEditor();
  const state = useLive(live, store => store.debugger(), 'debugger');
  const { running } = useLive(live, store => store.state(), 'state');
  return (
    <>
      <div className="vgd-panel-tools">
        <CommandButton id="continue" />
        <CommandButton id="step" />
        <CommandButton id="pause" />
        <span className="vgd-spring" />
        <CommandButton id="remove-breakpoints" />
      </div>
      <div className="vgd-panel-body vgd-log" data-testid="breakpoint-panel">
        <h3 className="vgd-log-title">
          Paused messages{state.waiting ? ` (${state.waiting})` : ''}
        </h3>
        {state.held.length === 0 ? (
          <p className="vgd-panel-hint">
            {state.paused ? 'The flow is paused.' : 'No paused messages.'}
          </p>
        ) : null}
        {state.held.map(held => (
          <Held key={held.id} held={held} />
        ))}
        {state.waiting > state.held.length ? (
          <p className="vgd-panel-hint">{state.waiting - state.held.length} more not shown</p>
        ) : null}
        <h3 className="vgd-log-title">Breakpoints</h3>
        {state.breakpoints.length === 0 ? (
          <p className="vgd-panel-hint">
            No breakpoints. Select a node or wire and press F9, or use its context menu, to pause
            messages there.
          </p>
        ) : null}
        {state.breakpoints.map((point, index) => (
          <Point
            key={`${point.source}/${point.port}/${point.node}/${index}`}
            point={point}
            running={running}
          />
        ))}
      </div>
    </>
  );
}

/** A button that reveals a breakpoint's wire (`from → to`) or node. */
function Place({ place }: { place: DebugPlace }): JSX.Element {
  const { store, palette, actions } = useEditor();
  const { byId } = useSnapshot(store);
  const name = (id: string): string => {
    const entry = byId.get(id);
    return entry ? nodeLabel(entry, palette.get(entry.type)) : id;
  };
  return (
    <button
      type="button"
      className="vgd-line-node"
      title="Show node"
      onClick={() => {
        actions.reveal(place.node);
      }}
    >
      {place.source ? `${name(place.source)} → ${name(place.node)}` : name(place.node)}
    </button>
  );
}

function Held({ held }: { held: HeldMessage }): JSX.Element {
  const { host, live } = useEditor();
  const [draft, setDraft] = useState<string | null>(null);
  const edit = async (): Promise<void> => {
    if (held.ref === null) return;
    const text = await askOrNotify(host, live, 'value.text', { ref: held.ref, path: ['msg'] });
    if (typeof text === 'string') setDraft(text);
  };
  const save = async (msg: Json): Promise<void> => {
    await askDebugger(host, live, 'debug.edit', { held: held.id, msg });
    setDraft(null);
  };
  return (
    <article className="vgd-line-item" data-level="held" data-testid={`held-${held.id}`}>
      <header>
        <Place place={held} />
        <span className="vgd-spring" />
        {draft === null ? (
          <button
            type="button"
            className="vgd-more"
            data-testid="held-edit"
            onClick={() => void edit()}
          >
            Edit
          </button>
        ) : null}
        <button
          type="button"
          className="vgd-more"
          data-testid="held-drop"
          onClick={() => void askDebugger(host, live, 'debug.drop', { held: held.id })}
        >
          Discard
        </button>
      </header>
      {draft === null ? (
        <ValueTree
          value={held.msg}
          name="msg"
          path={['msg']}
          source={held.ref === null ? undefined : { ref: held.ref, path: ['msg'] }}
          open
        />
      ) : (
        <JsonDraft
          text={draft}
          label="Paused message as JSON"
          name="held"
          save="held-edit"
          check={checkMessage}
          onSave={msg => void save(msg)}
          onCancel={() => {
            setDraft(null);
          }}
        />
      )}
    </article>
  );
}

function checkMessage(msg: Json): string {
  return isObject(msg) ? '' : 'Enter a JSON object, such as {"payload": 1}.';
}

function Point(props: { readonly point: Breakpoint; readonly running: boolean }): JSX.Element {
  const { point, running } = props;
  const { host, live } = useEditor();
  const [condition, setCondition] = useState(point.condition);
  const [reason, setReason] = useState('');
  const { node, source, port } = point;
  const set = (change: JsonObject): void => {
    const { language, pauseAll } = point;
    const all = { node, source, port, condition, language, pause_all: pauseAll, ...change };
    host.ask('debug.set', all).then(
      state => {
        setReason('');
        live.setDebugger(parseDebugger(state));
      },
      (error: unknown) => {
        setReason(reasonOf(error));
      }
    );
  };
  return (
    <article className="vgd-point" data-testid="breakpoint" data-set={point.set || !running}>
      <header>
        <i className="vgd-point-dot" />
        <Place place={point} />
        <span className="vgd-spring" />
        {running && !point.set ? <span className="vgd-quiet">not in this run</span> : null}
        <button
          type="button"
          className="vgd-tool"
          aria-label="Remove breakpoint"
          title="Remove"
          onClick={() => void askDebugger(host, live, 'debug.unset', { node, source, port })}
        >
          <Icon name="close" size={11} />
        </button>
      </header>
      <div className="vgd-point-fields">
        <input
          aria-label="Condition"
          placeholder={
            point.language === 'python' ? 'Optional, such as msg.payload > 3' : 'payload > 3'
          }
          value={condition}
          spellCheck={false}
          aria-invalid={reason !== ''}
          data-testid="breakpoint-condition"
          onChange={event => {
            setCondition(event.target.value);
            setReason('');
          }}
          onBlur={() => {
            if (condition !== point.condition && !reason) set({});
          }}
          onKeyDown={event => {
            if (event.key === 'Enter') set({});
          }}
        />
        <select
          aria-label="Condition language"
          value={point.language}
          onChange={event => {
            set({ language: event.target.value });
          }}
        >
          <option value="python">Python</option>
          <option value="jsonata">JSONata</option>
        </select>
      </div>
      {reason ? (
        <p className="vgd-finding" role="alert">
          {reason}
        </p>
      ) : null}
      <label className="vgd-tick">
        <input
          type="checkbox"
          checked={point.pauseAll}
          onChange={event => {
            set({ pause_all: event.target.checked });
          }}
        />
        Pause the entire flow
      </label>
    </article>
  );
}
