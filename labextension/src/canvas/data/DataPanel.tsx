/** The panel below the canvas, or in the host's table panel: the last inputs, outputs and errors of the selected node. */

import { Fragment, useEffect, useMemo, useRef, useState, type JSX, type PointerEvent } from 'react';
import { flushSync } from 'react-dom';
import type { Entry } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import { newestOf, ownWarnings, pathsTo, runningId, totalOf } from '../../model/nodeData.js';
import { pinOf, pinText, setPin } from '../../model/pins.js';
import { upstreamOf } from '../../model/senders.js';
import { useEditor, useSnapshot } from '../context.js';
import { untriedSteps } from '../form/tentative.js';
import type { Graph } from '../graph.js';
import { Icon } from '../icons.js';
import { StaleDataNote, useIsStale } from '../overlay/Freshness.js';
import { renderSlot, SLOTS } from '../slots.js';
import { DataPane, Errors } from './DataPane.js';
import type { TraceRow } from './Grid.js';
import { KEPT_EVENTS } from './keptEvents.js';
import { ToolsPlace } from './PaneTools.js';
import { offersPins, pinOutput } from './pinOutput.js';
import { RowsPane, UnmatchedPane } from './RowsPane.js';
import { NoData, useSelectedData } from './StepTable.js';
import { TracePane } from './TracePane.js';
import { useIsLocal, useLeftOutCounts, useTracer } from './useRowViews.js';
import { countOf, firstView, hasTable, VIEWS, viewsOf, type View } from './views.js';
import { useWarnings } from './Warnings.js';

const HEIGHT = 280;
const TRACE_HEIGHT = 420;
const MIN_HEIGHT = 120;

/** The panel waits this long to appear or to go, so that a double click stays on its node. */
const APPEAR_MS = 400;
const LAYOUT_MS = 100;

export function DataPanel({ graph }: { readonly graph: Graph }): JSX.Element | null {
  const { store, palette, ui, scope } = useEditor();
  const { byId, entries } = useSnapshot(store);
  const [first = ''] = graph.selected;
  const isNode = graph.selected.size === 1 && Array.isArray(byId.get(first)?.['wires']);
  // the last node stays when the selection is cleared, so that the canvas keeps its size
  const [last, setLast] = useState('');
  if (isNode && first !== last) setLast(first);
  const entry = byId.get(isNode ? first : last);
  // the step before a removed one takes its place
  const [previous, setPrevious] = useState(byId);
  if (previous !== byId) {
    setPrevious(byId);
    if (!entry) setLast(upstreamOf(last, previous).find(id => byId.has(id)) ?? last);
  }
  const paths = useMemo(() => (entry ? pathsTo(entries, entry) : []), [entries, entry]);
  const [instance, setInstance] = useState('');
  const instanceOf = (path: readonly Entry[]): string => runningId(path.slice(0, -1));
  const path = paths.find(each => instanceOf(each) === instance) ?? paths[0];
  const node = path ? runningId(path) : '';
  // the host's panel is always open, and has the size that the host gives it
  const isOwn = ui.tablePanel === null;
  const isWanted = isOwn ? ui.dataPanel === 'open' && ui.panel !== 'form' : !ui.isPreviewing;
  const isWaiting = isOwn && ui.dataPanel === 'hidden' && ui.panel !== 'form';
  const drawn = path?.[0]?.id ?? '';
  const answer = useSelectedData(isWanted || isWaiting ? node : '', drawn);
  const { data, reason, table, wasStale = false, isUpdating = false } = answer;
  const isStale = useIsStale(drawn) || wasStale || isUpdating;
  const time = data ? newestOf([...data.inputs, ...data.outputs]) : 0;
  const hasRows = useIsLocal() && isWanted && data !== null && hasTable(data);
  const counts = useLeftOutCounts(hasRows ? node : '', time);
  const { tracing, ...tracer } = useTracer(isWanted ? node : '', time);
  // without any data so far, the panel is one line; after that, it keeps its height until it goes
  const [hasShownData, setHasShownData] = useState(false);
  const requested = ui.rows?.node === node ? ui.rows : null;
  if (isOwn && isWanted && (data ?? requested) && !hasShownData) setHasShownData(true);
  if ((!isOwn || ui.dataPanel !== 'open') && hasShownData) setHasShownData(false);
  const isOpen = isWanted && (hasShownData || !isOwn);
  const [chosen, setChosen] = useState<View | null>(null);
  // a new step shows its result, whichever tab it was added from
  const [known, setKnown] = useState(byId);
  if (isNode && first !== last) {
    if (!known.has(first)) setChosen(null);
    setKnown(byId);
  }
  const error = data?.errors.at(-1);
  const hasFailed = data && error && error.time >= newestOf(data.outputs);
  const hasOutcome =
    data !== null && !isStale && (error !== undefined || totalOf(data.outputs) > 0);
  useEffect(() => {
    const step = untriedSteps.get(store);
    if (!step || (step.id === first && !hasOutcome)) return;
    untriedSteps.delete(store);
    if (step.id === first && hasFailed) step.openForm();
  }, [store, first, hasOutcome, hasFailed]);
  useEffect(() => {
    if (ui.rows) setChosen('rows');
  }, [ui.rows]);
  const [chosenHeight, setHeight] = useState<number | null>(null);
  const isTracing = tracing !== null;
  const height = chosenHeight ?? (isTracing ? TRACE_HEIGHT : HEIGHT);
  const box = useRef<HTMLElement>(null);
  const [toolsPlace, setToolsPlace] = useState<HTMLElement | null>(null);
  const warnings = useWarnings(data ? ownWarnings(data.outputs[0]?.messages.at(-1), data) : [], {
    node
  });
  const { set, showsUnmatched } = ui;
  useEffect(() => {
    if (!showsUnmatched) return;
    setChosen('unmatched');
    set({ showsUnmatched: false });
  }, [showsUnmatched, set]);
  const appears = isWaiting && isNode && (data !== null || table.isStep);
  const disappears = isOwn && isOpen && data === null && reason === '' && !table.isStep;

  useEffect(() => {
    if (!appears && !disappears) return undefined;
    const timer = setInterval(() => {
      // opening scrolls the page, which would move any pressed control from under the pointer
      if (document.querySelector('html:active')) return;
      flushSync(() => {
        set({ dataPanel: appears ? 'open' : 'hidden' });
      });
    }, APPEAR_MS);
    return () => {
      clearInterval(timer);
    };
  }, [appears, disappears, set]);
  useEffect(() => {
    if (!hasShownData) return;
    // the text cursor in a cell also selects nodes, and must stay in view
    const isTyping = Boolean(scope().host.code?.state().atCursor.length);
    if (!isTyping) box.current?.scrollIntoView({ block: 'nearest' });
  }, [hasShownData, scope]);
  useEffect(() => {
    if (!hasShownData) return undefined;
    // in a tab, the panel may have taken the selected node's place, also by growing for a trace
    const timer = setTimeout(() => {
      const { root, actions } = scope();
      const selected = root?.querySelector<HTMLElement>('.react-flow__node.selected');
      const top = box.current?.getBoundingClientRect().top ?? Infinity;
      const id = selected?.dataset['id'];
      if (id && selected.getBoundingClientRect().bottom > top) actions.reveal(id);
    }, LAYOUT_MS);
    return () => {
      clearTimeout(timer);
    };
  }, [hasShownData, isTracing, scope]);

  if (isOwn ? ui.dataPanel === 'hidden' : !isWanted) return null;
  const label = (each: Entry): string => nodeLabel(each, palette.get(each.type));
  const views = data ? viewsOf(data, counts, isTracing) : [];
  if (requested) views.push('rows');
  const view = chosen && views.includes(chosen) ? chosen : data && firstView(data);
  const resize = (to: number): void => {
    const maxHeight = (box.current?.parentElement?.clientHeight ?? 0) - MIN_HEIGHT;
    setHeight(Math.round(Math.max(MIN_HEIGHT, Math.min(maxHeight, to))));
  };
  const drag = (event: PointerEvent): void => {
    if (box.current && event.currentTarget.hasPointerCapture(event.pointerId)) {
      resize(box.current.getBoundingClientRect().bottom - event.clientY);
    }
  };
  const traceRow: TraceRow = args => {
    tracer.start(args);
    setChosen('trace');
  };
  const endTrace = (): void => {
    tracer.end();
    box.current?.querySelector<HTMLElement>('.vgd-data-title')?.focus();
  };
  const hint =
    reason || (entry ? <NoData node={drawn} table={table} /> : 'Select a node to see its data.');
  const requestedPane = requested && (
    <RowsPane
      key={JSON.stringify([requested.view, time, data?.errors.at(-1)?.time])}
      node={node}
      view={requested.view}
      onTrace={traceRow}
    />
  );
  const failureTools = hasFailed && entry && (
    <Fragment key={error.time}>{renderSlot(SLOTS.failureTools, { node, entry, isStale })}</Fragment>
  );
  const showsOutput = view === 'out' || view === 'both';
  return (
    <section
      ref={box}
      className="vgd-data"
      aria-label="Data"
      data-testid="data-panel"
      data-open={isOpen}
      tabIndex={-1}
      style={isOwn && isOpen ? { height, ...(chosenHeight === null && { maxHeight: '50%' }) } : {}}
      {...KEPT_EVENTS}
    >
      {isOwn && isOpen ? (
        <div
          className="vgd-data-grip"
          role="separator"
          aria-label="Data panel height"
          aria-valuenow={height}
          aria-valuemin={MIN_HEIGHT}
          aria-valuemax={Math.max(height, innerHeight)}
          tabIndex={0}
          onPointerDown={event => {
            event.preventDefault();
            event.currentTarget.setPointerCapture(event.pointerId);
          }}
          onPointerMove={drag}
          onKeyDown={event => {
            const step = { ArrowUp: 24, ArrowDown: -24 }[event.key];
            if (!step) return;
            event.preventDefault();
            resize(height + step);
          }}
        />
      ) : null}
      <header>
        {isOwn ? (
          <button
            type="button"
            className="vgd-data-title"
            data-testid="data-toggle"
            aria-expanded={isWanted}
            disabled={ui.panel === 'form'}
            title={ui.panel === 'form' ? 'Close the node settings to see the data' : undefined}
            onClick={() => {
              set({ dataPanel: isWanted ? 'collapsed' : 'open' });
            }}
          >
            <Icon name={isWanted ? 'down' : 'right'} size={12} />
            Data {entry ? <strong>{label(entry)}</strong> : null}
          </button>
        ) : (
          <span className="vgd-data-title" tabIndex={-1}>
            <strong>{entry && label(entry)}</strong>
          </span>
        )}
        {isWanted && path && path.length > 1 ? (
          <select
            aria-label="Subflow instance"
            value={instanceOf(path)}
            onChange={event => {
              setInstance(event.target.value);
            }}
          >
            {paths.map((each, index) => (
              <option key={runningId(each)} value={instanceOf(each)}>
                {paths.length > 1 ? `${index + 1}. ` : ''}
                {each.slice(0, -1).map(label).join(' › ')}
              </option>
            ))}
          </select>
        ) : null}
        {isOpen && data ? (
          <div className="vgd-segments" role="tablist" aria-label="Node data">
            {views.map(each => (
              <button
                key={each}
                type="button"
                role="tab"
                aria-selected={view === each}
                data-view={each}
                data-testid={`data-${each}`}
                onClick={() => {
                  setChosen(each);
                }}
              >
                {each === 'rows' ? requested?.title : VIEWS[each]}
                <span className="vgd-count" hidden={!countOf(each, data, counts)}>
                  {countOf(each, data, counts)}
                </span>
              </button>
            ))}
          </div>
        ) : null}
        {isWanted && !isOpen ? (
          <span className="vgd-quiet" title={reason}>
            {hint}
          </span>
        ) : null}
        {isOpen && data && isStale ? <StaleDataNote isUpdating={isUpdating} /> : null}
        {isOpen && !showsOutput && !hasFailed ? warnings.button : null}
        <div className="vgd-data-tools-place" ref={setToolsPlace} />
        {isWanted && entry ? (
          <NodeTools entry={entry} canPin={node === entry.id && totalOf(data?.outputs ?? []) > 0} />
        ) : null}
      </header>
      {!isOpen ? null : data && entry ? (
        <ToolsPlace.Provider value={isOwn || view === 'both' ? null : toolsPlace}>
          {[reason, data.note].filter(Boolean).map(text => (
            <p key={text} className="vgd-data-note">
              {text}
            </p>
          ))}
          {hasFailed && view !== 'errors' ? (
            <p className="vgd-data-note" data-error="" data-testid="data-error">
              {error.text}
            </p>
          ) : null}
          {view === 'errors' ? null : failureTools}
          {showsOutput || hasFailed ? null : warnings.list}
          <div className="vgd-data-panes" key={node} data-stale={isStale}>
            {view === 'errors' ? <Errors {...{ node, data }}>{failureTools}</Errors> : null}
            {(['in', 'out'] as const).map(side =>
              view === side || view === 'both' ? (
                <DataPane
                  key={side}
                  {...{ node, entry, data, side }}
                  isTitled={view === 'both'}
                  onTrace={counts ? traceRow : undefined}
                />
              ) : null
            )}
            {view === 'dropped' || view === 'changes' ? (
              <RowsPane
                key={`${view} ${time}`}
                node={node}
                view={{ kind: view }}
                onTrace={traceRow}
              />
            ) : null}
            {view === 'unmatched' && counts ? (
              <UnmatchedPane key={time} node={node} counts={counts} onTrace={traceRow} />
            ) : null}
            {view === 'rows' ? requestedPane : null}
            {view === 'trace' && tracing ? (
              <TracePane {...{ node, tracing }} onTrace={traceRow} onClose={endTrace} />
            ) : null}
          </div>
        </ToolsPlace.Provider>
      ) : (
        <>
          <p className="vgd-panel-hint">{hint}</p>
          {/* the rows of a finding outlive the step's table */}
          {requestedPane}
        </>
      )}
    </section>
  );
}

function NodeTools({ entry, canPin }: { entry: Entry; canPin: boolean }): JSX.Element {
  const { actions, scope, host, ui } = useEditor();
  const pin = pinOf(entry);
  const isEditable = !host.readOnly;
  return (
    <>
      {pin ? (
        <span className="vgd-quiet" data-testid="pinned-output">
          {pinText(pin)}
        </span>
      ) : null}
      {isEditable && (pin || (canPin && offersPins(host))) ? (
        <button
          type="button"
          className="vgd-button vgd-data-pin"
          aria-label={pin ? 'Unpin' : 'Pin'}
          title={pin ? 'Unpin' : 'Save this output and reuse it instead of running the node'}
          data-testid={pin ? 'unpin-output' : 'pin-output'}
          onClick={() => {
            if (!pin) return void pinOutput(scope(), entry.id);
            actions.change(writer => {
              setPin(writer, entry.id, null);
            });
          }}
        >
          <Icon name="pin" size={12} /> <span>{pin ? 'Unpin' : 'Pin'}</span>
        </button>
      ) : null}
      {host.capabilities.parts ? (
        <button
          type="button"
          className="vgd-button vgd-data-run"
          aria-label="Run this node"
          title="Run this node"
          data-testid="data-run"
          onClick={() => {
            ui.set({ sendTarget: { node: entry.id, part: 'this' } });
          }}
        >
          <Icon name="run" size={11} /> <span>Run this node</span>
        </button>
      ) : null}
    </>
  );
}
