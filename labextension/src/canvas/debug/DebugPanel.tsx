/** The Messages panel: the run's debug messages and log lines, with filters and pinned values. */

import { useMemo, type JSX } from 'react';
import { nodeLabel } from '../../model/labels.js';
import type { NumberedEvent } from '../../model/live.js';
import { CommandButton } from '../CommandButton.js';
import { useEditor, useLive, useSnapshot } from '../context.js';
import type { Graph } from '../graph.js';
import { DebugLine } from './DebugLine.js';
import { filterEvents, LEVELS, NO_FILTER, type DebugFilter } from './filter.js';
import { VirtualList } from './VirtualList.js';
import { pathText } from '../../model/value.js';
import { Icon } from '../icons.js';
import { ValueTree } from '../values/ValueTree.js';

export function DebugPanel({ graph }: { graph: Graph }): JSX.Element {
  const { live, ui, store } = useEditor();
  const { byId } = useSnapshot(store);
  const events = useLive(live, view => view.events(), 'events');
  const dropped = useLive(live, view => view.dropped(), 'events');
  const { selected } = graph;
  const { frozen } = ui;
  const shown = useMemo(
    () => filterEvents(frozen ?? events, ui.debug, { selected, tab: ui.tab, byId }),
    [frozen, events, ui.debug, selected, ui.tab, byId]
  );
  const keys = useMemo(() => shown.map(({ number }) => number), [shown]);
  const waiting = frozen ? countAfter(events, frozen.at(-1)?.number ?? 0) : 0;
  return (
    <>
      <div className="vgd-panel-tools">
        <input
          type="search"
          placeholder="Filter"
          aria-label="Filter messages"
          data-testid="debug-filter"
          value={ui.debug.text}
          onChange={event => {
            ui.set({ debug: { ...ui.debug, text: event.target.value } });
          }}
        />
        <CommandButton id="pause-messages" />
        <CommandButton id="clear-messages" />
      </div>
      <FilterBar filter={ui.debug} />
      <PinnedValues />
      <VirtualList
        keys={keys}
        label="Debug messages"
        testId="debug-panel"
        follow={!frozen}
        render={index => {
          const item = shown[index];
          return item ? <DebugLine event={item.event} /> : null;
        }}
      >
        {shown.length === 0 ? <Nothing filter={ui.debug} total={events.length} /> : null}
      </VirtualList>
      {waiting > 0 || dropped > 0 ? (
        <p className="vgd-panel-foot" role="status" data-testid="debug-dropped">
          {waiting > 0 ? `Paused. New messages waiting: ${waiting}. ` : ''}
          {dropped > 0 ? `${dropped} more arrived too quickly to display.` : ''}
        </p>
      ) : null}
    </>
  );
}

function FilterBar({ filter }: { filter: DebugFilter }): JSX.Element {
  const { ui, store, palette } = useEditor();
  const entry = useSnapshot(store).byId.get(filter.nodes);
  const chosen = entry || ['tab', 'selected'].includes(filter.nodes) ? filter.nodes : 'all';
  return (
    <div className="vgd-filter-bar">
      <select
        aria-label="Nodes"
        data-testid="debug-nodes"
        data-set={chosen !== 'all'}
        value={chosen}
        onChange={event => {
          ui.set({ debug: { ...filter, nodes: event.target.value } });
        }}
      >
        <option value="all">All nodes</option>
        <option value="tab">This tab</option>
        <option value="selected">Selected nodes</option>
        {entry ? (
          <option value={entry.id}>{nodeLabel(entry, palette.get(entry.type))}</option>
        ) : null}
      </select>
      <span role="group" aria-label="Levels" className="vgd-chips">
        {LEVELS.map(({ id, label }) => {
          const hidden = filter.hidden.includes(id);
          return (
            <button
              key={id}
              type="button"
              className="vgd-chip"
              data-level={id}
              aria-pressed={!hidden}
              data-testid={`debug-level-${id}`}
              onClick={() => {
                const rest = filter.hidden.filter(level => level !== id);
                ui.set({ debug: { ...filter, hidden: hidden ? rest : [...rest, id] } });
              }}
            >
              {label}
            </button>
          );
        })}
      </span>
    </div>
  );
}

function Nothing({ filter, total }: { filter: DebugFilter; total: number }): JSX.Element {
  const { ui } = useEditor();
  if (total === 0) {
    return <p className="vgd-quiet">Messages that reach a debug node appear here.</p>;
  }
  return (
    <p className="vgd-quiet">
      {filter.text ? `No messages contain “${filter.text}”.` : 'No messages match the filter.'}{' '}
      <button
        type="button"
        className="vgd-more"
        onClick={() => {
          ui.set({ debug: NO_FILTER });
        }}
      >
        Show all {total}
      </button>
    </p>
  );
}

function countAfter(events: readonly NumberedEvent[], number: number): number {
  return events.reduce((sum, event) => sum + (event.number > number ? 1 : 0), 0);
}

/** The pinned values, shown above the messages. */
function PinnedValues(): JSX.Element | null {
  const { live } = useEditor();
  const pins = useLive(live, view => view.pinned(), 'pins');
  if (pins.length === 0) return null;
  return (
    <section className="vgd-pins" aria-label="Pinned values" data-testid="pinned-values">
      {pins.map((item, index) => (
        <div key={index} className="vgd-pin">
          <ValueTree
            value={item.value}
            name={pathText(item.path)}
            path={item.path}
            source={item.source}
          />
          <button
            type="button"
            className="vgd-tool"
            title="Unpin"
            aria-label={`Unpin ${pathText(item.path)}`}
            onClick={() => {
              live.unpin(item);
            }}
          >
            <Icon name="close" size={11} />
          </button>
        </div>
      ))}
    </section>
  );
}
