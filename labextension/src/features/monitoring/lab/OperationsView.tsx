/** The Operations panel: flow health, metrics, a timeline and events. */

import { useMemo, useState, type JSX } from 'react';
import { timeline } from '../model/charts.js';
import { eventsIn } from '../model/events.js';
import { sinceFirst } from '../model/metrics.js';
import { ConnectionStatus } from '../../../lab/sidebar/Section.js';
import { Flows } from './Flows.js';
import { EventList } from './EventList.js';
import { Plot } from './Plot.js';
import { SilencesAndRules } from './SilencesAndRules.js';
import {
  EXTENSIONS,
  OperationsContext,
  useOperations,
  useOperationsStore,
  type OperationsStore
} from './store.js';
import { Tiles } from './Tiles.js';
import { TimeBar } from './TimeBar.js';

export function OperationsView({ store }: { readonly store: OperationsStore }): JSX.Element {
  return (
    <OperationsContext.Provider value={store}>
      <Content />
    </OperationsContext.Provider>
  );
}

function Content(): JSX.Element {
  const { known, lost, view, overview, alerts, missing } = useOperations();
  const problem = [...missing, ...overview.problems, ...alerts.problems].join(' ');
  const isNew = overview.flows.length === 0 && view.end === null;
  return (
    <div className="vgd-side vgd-ops" data-testid="operations">
      <TimeBar />
      <ConnectionStatus known={known} lost={lost} problem={problem} />
      {known && isNew ? <Welcome /> : null}
      {known && !isNew ? <Board /> : null}
    </div>
  );
}

function Welcome(): JSX.Element {
  return (
    <div className="vgd-side-empty vgd-ops-welcome" data-testid="no-flows">
      <p>
        <b>Nothing is deployed yet.</b>
      </p>
      <p>
        The health, throughput, errors, and events of deployed flows appear here. Click{' '}
        <b>Deploy</b> on a canvas, or run this in a notebook:
      </p>
      <code>flow.deploy(&quot;plant&quot;)</code>
    </div>
  );
}

function Board(): JSX.Element {
  const store = useOperationsStore();
  const { view, recording, alerts, answers, history } = useOperations();
  const [picked, setPicked] = useState('');
  const events = useMemo(() => {
    const added = EXTENSIONS.flatMap(each => each.events(answers[each.route]));
    const all = [...alerts.events, ...added, ...history.events];
    return eventsIn(all, view.flow, recording.start, view.end ?? Infinity);
  }, [alerts, answers, history, view, recording]);
  const figure = useMemo(() => timeline(sinceFirst(recording), events), [recording, events]);
  return (
    <>
      <Tiles />
      <div className="vgd-ops-columns">
        <div>
          <Flows />
          <section aria-label="Timeline" data-testid="time-line">
            <header>
              <h2>Timeline</h2>
              <span>{view.flow || 'all flows'}</span>
              <span className="vgd-ops-aside">Drag to zoom in on a time range</span>
            </header>
            <Plot
              figure={figure}
              height={520}
              label={`Throughput, errors, latency, queues, and memory for ${view.flow || 'all flows'}`}
              onStretch={(start, end) => {
                store.select({ end, span: Math.round(end - start) });
              }}
              onPick={setPicked}
            />
          </section>
        </div>
        <div>
          {EXTENSIONS.map(({ route, Above }) => (
            <Above key={route} />
          ))}
          <EventList events={events} picked={picked} />
          {EXTENSIONS.map(({ route, Below }) => (
            <Below key={route} />
          ))}
          <SilencesAndRules />
        </div>
      </div>
    </>
  );
}
