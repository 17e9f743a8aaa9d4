/** The last messages that went into and came out of one node, while somebody looks. */

import { useState, type JSX } from 'react';
import { isObject, type Entry } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import { pinOf, pinText, setPin } from '../../model/pins.js';
import { outputLabel } from '../../model/palette.js';
import { useEditor, useSnapshot } from '../context.js';
import { clock } from '../debug/DebugLine.js';
import type { Graph } from '../graph.js';
import { Icon } from '../icons.js';
import { ValueTree } from '../values/ValueTree.js';
import { useAnswer } from './asking.js';
import { pinOutput, seenOf, type Way } from './peeking.js';

const EVERY_MS = 500;

export function PeekPanel({ graph }: { graph: Graph }): JSX.Element {
  const { store } = useEditor();
  const { byId } = useSnapshot(store);
  const [first] = graph.selected;
  const entry = graph.selected.size === 1 && first !== undefined ? byId.get(first) : undefined;
  if (!entry || !Array.isArray(entry['wires'])) {
    return <p className="vgd-panel-hint">Select a node to see the messages that go in and out.</p>;
  }
  return <Peek key={entry.id} entry={entry} />;
}

function Peek({ entry }: { entry: Entry }): JSX.Element {
  const { palette, ui, host } = useEditor();
  const { value, reason } = useAnswer('peek.read', { node: entry.id }, EVERY_MS);
  const type = palette.get(entry.type);
  const hasInput = type ? type.inputs > 0 || type.button === 'press' : true;
  const hasOutput = Array.isArray(entry['wires']) && entry['wires'].length > 0;
  const [way, setWay] = useState<Way>(hasOutput ? 'out' : 'in');
  const seen = seenOf(value, way);
  const counts = isObject(value) && isObject(value['seen']) ? value['seen'] : {};
  return (
    <>
      <div className="vgd-peek-head">
        <strong>{nodeLabel(entry, type)}</strong>
        <span className="vgd-spring" />
        {host.capabilities.parts ? (
          <button
            type="button"
            className="vgd-button"
            data-testid="peek-run"
            onClick={() => {
              ui.set({ giving: { node: entry.id, part: 'this' } });
            }}
          >
            <Icon name="run" size={11} /> Run this node
          </button>
        ) : null}
      </div>
      <div className="vgd-segments" role="tablist" aria-label="Messages">
        {(['in', 'out'] as const).map(each => (
          <button
            key={each}
            type="button"
            role="tab"
            aria-selected={way === each}
            disabled={each === 'in' ? !hasInput : !hasOutput}
            data-testid={`peek-${each}`}
            onClick={() => {
              setWay(each);
            }}
          >
            {each === 'in' ? 'Input' : 'Output'}
            <span className="vgd-count">{Number(counts[each] ?? 0)}</span>
          </button>
        ))}
      </div>
      <PinBar entry={entry} sent={seenOf(value, 'out').length > 0} />
      <div className="vgd-panel-body vgd-log" data-testid="peek-list" tabIndex={0} role="list">
        {reason ? <p className="vgd-panel-hint">{reason}</p> : null}
        {!reason && seen.length === 0 ? (
          <p className="vgd-panel-hint">No messages yet; new ones appear here.</p>
        ) : null}
        {seen.map(each => (
          <div className="vgd-line-item" role="listitem" key={each.number}>
            <header>
              <time>{clock(each.time)}</time>
              <span className="vgd-line-detail">
                {way === 'out' ? outputLabel(entry, type, each.port) : `#${each.number}`}
              </span>
            </header>
            <ValueTree
              value={each.msg}
              name="msg"
              path={['msg']}
              source={{ ref: each.ref, path: ['msg'] }}
            />
          </div>
        ))}
      </div>
    </>
  );
}

/** Pins the last output of the node, so that it does not have to run again. */
function PinBar({ entry, sent }: { entry: Entry; sent: boolean }): JSX.Element | null {
  const { actions, scope } = useEditor();
  const pin = pinOf(entry);
  if (pin) {
    return (
      <div className="vgd-pin-bar" data-testid="pinned-output">
        <Icon name="pin" size={13} />
        <span>{pinText(pin)}</span>
        <button
          type="button"
          className="vgd-button"
          data-testid="unpin-output"
          onClick={() => {
            actions.change(writer => {
              setPin(writer, entry.id, null);
            });
          }}
        >
          Unpin
        </button>
      </div>
    );
  }
  if (!sent) return null;
  return (
    <div className="vgd-pin-bar">
      <Icon name="pin" size={13} />
      <span>Keep the last output, so that the node does not have to run again.</span>
      <button
        type="button"
        className="vgd-button"
        data-testid="pin-output"
        onClick={() => void pinOutput(scope(), entry.id)}
      >
        Pin
      </button>
    </div>
  );
}
