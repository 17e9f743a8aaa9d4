/** The Mesh panel: a summary, the diagram, a details pane and the 24-hour timeline. */

import { useState, type JSX } from 'react';
import type { MeshSnapshot } from '../model/mesh.js';
import { ConnectionStatus } from '../../../lab/sidebar/Section.js';
import { useSide } from '../../../lab/sidebar/store.js';
import { FlowDetails } from './FlowDetails.js';
import { MachineDetails } from './MachineDetails.js';
import { NotableLinks } from './NotableLinks.js';
import { Stage } from './Stage.js';
import type { MeshStore } from './store.js';
import { clockText } from './format.js';
import { Changes, Timeline } from './Timeline.js';

interface MeshProps {
  readonly store: MeshStore;
  readonly openFile: (path: string) => void;
}

export function MeshView({ store, openFile }: MeshProps): JSX.Element {
  const { known, lost, live, past, at, history, failure } = useSide(store);
  const [chosen, setChosen] = useState({ machine: '', flow: '' });
  const [query, setQuery] = useState('');
  const snapshot = past ?? live;
  const machine = snapshot.machines.find(({ id }) => id === chosen.machine);
  const choose = (id: string): void => {
    setChosen({ machine: id, flow: '' });
  };
  const turnTo = (time: number | null): void => {
    store.showTime(time);
  };
  let details = (
    <>
      <NotableLinks snapshot={snapshot} choose={choose} />
      <Changes history={history} at={at} turnTo={turnTo} />
    </>
  );
  if (chosen.flow) {
    details = <FlowDetails key={chosen.flow} name={chosen.flow} store={store} open={openFile} />;
  } else if (machine) {
    const showFlow = (flow: string): void => {
      setChosen({ ...chosen, flow });
    };
    details = <MachineDetails {...{ machine, snapshot, choose, showFlow }} />;
  }
  return (
    <div className="vgd-mesh" data-past={past !== null} data-testid="mesh">
      <div className="vgd-mesh-bar">
        {past ? <b className="vgd-mesh-then">As of {clockText(past.time)}</b> : null}
        <Summary snapshot={snapshot} />
        <input
          type="search"
          placeholder="Search machines, labels, and flows"
          aria-label="Search machines, labels, and flows"
          data-autofocus
          value={query}
          onChange={event => {
            setQuery(event.target.value);
          }}
        />
      </div>
      <Stage snapshot={snapshot} chosen={chosen.machine} query={query} choose={choose} />
      <aside className="vgd-side vgd-mesh-details" aria-label="Details" data-testid="mesh-details">
        <ConnectionStatus
          known={known}
          lost={lost}
          problem={[failure, ...snapshot.problems].join(' ').trim()}
        />
        {chosen.flow || machine ? (
          <button
            type="button"
            className="vgd-mesh-back"
            onClick={() => {
              choose(chosen.flow ? chosen.machine : '');
            }}
          >
            ← {chosen.flow && machine ? machine.name : 'Overview'}
          </button>
        ) : null}
        {details}
        {known && !snapshot.has_gossip && !past && !machine ? <OneMachine /> : null}
      </aside>
      <Timeline history={history} now={live.time} at={at} turnTo={turnTo} />
    </div>
  );
}

function Summary({
  snapshot: { machines, links }
}: {
  readonly snapshot: MeshSnapshot;
}): JSX.Element {
  const count = (word: string): number =>
    machines.filter(({ role, state }) => role === word || state === word).length;
  const paths = (word: string): number => links.filter(({ state }) => state === word).length;
  const several = (number: number, noun: string): string => `${noun}${number === 1 ? '' : 's'}`;
  const counts = [
    [count('server'), several(count('server'), 'server'), ''],
    [count('worker'), several(count('worker'), 'worker'), ''],
    [count('peer'), several(count('peer'), 'libp2p peer'), ''],
    [count('apart'), 'apart', 'apart'],
    [count('refused'), 'refused', 'refused'],
    [count('suspect'), 'suspect', 'suspect'],
    [paths('relayed'), `${several(paths('relayed'), 'link')} relayed`, 'relayed'],
    [paths('down'), `${several(paths('down'), 'link')} down`, 'down']
  ] as const;
  const leader = machines.find(({ leads }) => leads);
  return (
    <p data-testid="mesh-summary">
      {leader ? (
        <span>
          <b>{leader.name}</b> is the leader
        </span>
      ) : null}
      {counts
        .filter(([number]) => number > 0)
        .map(([number, text, state]) => (
          <span key={text} data-state={state}>
            {state ? <i className="vgd-side-dot" /> : null}
            <b>{number}</b> {text}
          </span>
        ))}
    </p>
  );
}

function OneMachine(): JSX.Element {
  return (
    <div className="vgd-side-empty">
      <p>
        Other machines cannot join this server yet. Run <code>vgd ca init</code> and restart the
        server with <code>VGD_LISTEN=ADDRESS</code>. Then run <code>vgd ca token NAME</code> to get
        the join command for each machine.
      </p>
    </div>
  );
}
