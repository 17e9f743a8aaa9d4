/** The panel below the canvas: the last inputs, outputs and errors of the selected node. */

import { useEffect, useMemo, useRef, useState, type JSX, type PointerEvent } from 'react';
import { flushSync } from 'react-dom';
import type { Entry } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import {
  grouped,
  newestOf,
  pathsTo,
  runningId,
  totalOf,
  type NodeData
} from '../../model/nodeData.js';
import { pinOf, pinText, setPin } from '../../model/pins.js';
import { useEditor, useSnapshot } from '../context.js';
import type { Graph } from '../graph.js';
import { Icon } from '../icons.js';
import { StaleDataNote } from '../overlay/Freshness.js';
import { DataPane, Errors } from './DataPane.js';
import { offersPins, pinOutput } from './pinOutput.js';
import { useNodeData } from './useNodeData.js';

const HEIGHT = 280;
const MIN_HEIGHT = 120;

/** The panel waits this long before it first appears, so that a double click stays on its node. */
const APPEAR_MS = 400;
const LAYOUT_MS = 100;

const VIEWS = { in: 'Input', out: 'Output', both: 'Side by side', errors: 'Errors' } as const;
type View = keyof typeof VIEWS;

export function DataPanel({ graph }: { readonly graph: Graph }): JSX.Element | null {
  const { store, palette, ui, scope } = useEditor();
  const { byId, entries } = useSnapshot(store);
  const [first = ''] = graph.selected;
  const isNode = graph.selected.size === 1 && Array.isArray(byId.get(first)?.['wires']);
  // the last node stays when the selection is cleared, so that the canvas keeps its size
  const [last, setLast] = useState('');
  if (isNode && first !== last) setLast(first);
  const entry = byId.get(isNode ? first : last);
  const paths = useMemo(() => (entry ? pathsTo(entries, entry) : []), [entries, entry]);
  const [instance, setInstance] = useState('');
  const instanceOf = (path: readonly Entry[]): string => runningId(path.slice(0, -1));
  const path = paths.find(each => instanceOf(each) === instance) ?? paths[0];
  const node = path ? runningId(path) : '';
  const isOpen = ui.dataPanel === 'open' && ui.panel !== 'form';
  const isWaiting = ui.dataPanel === 'hidden' && ui.panel !== 'form';
  const drawn = path?.[0]?.id ?? '';
  const { data, reason, wasStale = false } = useNodeData(isOpen || isWaiting ? node : '', drawn);
  const [chosen, setChosen] = useState<View | null>(null);
  const [chosenHeight, setHeight] = useState<number | null>(null);
  const height = chosenHeight ?? HEIGHT;
  const box = useRef<HTMLElement>(null);
  const { set } = ui;
  const appears = isWaiting && isNode && data !== null;

  useEffect(() => {
    if (!appears) return undefined;
    const timer = setInterval(() => {
      // opening scrolls the page, which would move any pressed control from under the pointer
      if (document.querySelector('html:active')) return;
      flushSync(() => {
        set({ dataPanel: 'open' });
      });
    }, APPEAR_MS);
    return () => {
      clearInterval(timer);
    };
  }, [appears, set]);
  useEffect(() => {
    if (ui.dataPanel !== 'open') return undefined;
    // the text cursor in a cell also selects nodes, and must stay in view
    const isTyping = Boolean(scope().host.code?.state().atCursor.length);
    if (!isTyping) box.current?.scrollIntoView({ block: 'nearest' });
    // in a tab, the panel may have taken the place of the selected node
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
  }, [ui.dataPanel, scope]);

  if (ui.dataPanel === 'hidden') return null;
  const label = (each: Entry): string => nodeLabel(each, palette.get(each.type));
  const views = data ? viewsOf(data) : [];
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
  const error = data?.errors.at(-1);
  return (
    <section
      ref={box}
      className="vgd-data"
      aria-label="Data"
      data-testid="data-panel"
      data-open={isOpen}
      style={isOpen ? { height, ...(chosenHeight === null && { maxHeight: '50%' }) } : {}}
      // arrows, Delete and copying belong to the data here, not to the selected node
      onKeyDown={event => {
        const isShortcut = (event.ctrlKey || event.metaKey) && event.key.length === 1;
        const isForCanvas = isShortcut ? !'acxd'.includes(event.key) : /^F\d|^Esc/.test(event.key);
        if (!isForCanvas) event.stopPropagation();
      }}
      onCopy={stop}
      onCut={stop}
      onPaste={stop}
    >
      {isOpen ? (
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
        <button
          type="button"
          className="vgd-data-title"
          data-testid="data-toggle"
          aria-expanded={isOpen}
          disabled={ui.panel === 'form'}
          title={ui.panel === 'form' ? 'Close the node settings to see the data' : undefined}
          onClick={() => {
            set({ dataPanel: isOpen ? 'collapsed' : 'open' });
          }}
        >
          <Icon name={isOpen ? 'down' : 'right'} size={12} />
          Data {entry ? <strong>{label(entry)}</strong> : null}
        </button>
        {isOpen && path && path.length > 1 ? (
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
                {VIEWS[each]}
                {each === 'both' || (each === 'out' && data.outputs.length === 0) ? null : (
                  <span
                    className="vgd-count"
                    hidden={each !== 'errors' && countOf(data, each) === 1}
                  >
                    {grouped(countOf(data, each))}
                  </span>
                )}
              </button>
            ))}
          </div>
        ) : null}
        <span className="vgd-spring" />
        {isOpen && entry ? (
          <NodeTools entry={entry} canPin={node === entry.id && totalOf(data?.outputs ?? []) > 0} />
        ) : null}
      </header>
      {!isOpen ? null : data && entry ? (
        <>
          <StaleDataNote id={drawn} wasStale={wasStale} />
          {[reason, data.note].filter(Boolean).map(text => (
            <p key={text} className="vgd-data-note">
              {text}
            </p>
          ))}
          {error && view !== 'errors' && error.time >= newestOf(data.outputs) ? (
            <p className="vgd-data-note" data-error="" data-testid="data-error">
              {error.text}
            </p>
          ) : null}
          <div className="vgd-data-panes" key={node}>
            {view === 'errors' ? <Errors node={node} data={data} /> : null}
            {(['in', 'out'] as const).map(side =>
              view === side || view === 'both' ? (
                <DataPane key={side} {...{ node, entry, data, side }} isTitled={view === 'both'} />
              ) : null
            )}
          </div>
        </>
      ) : (
        <p className="vgd-panel-hint">
          {reason || (entry ? 'No data yet. Run the flow.' : 'Select a node to see its data.')}
        </p>
      )}
    </section>
  );
}

function stop(event: { stopPropagation(): void }): void {
  event.stopPropagation();
}

function viewsOf(data: NodeData): View[] {
  const views: View[] =
    data.outputs.length > 0 || data.has_display ? ['in', 'out', 'both'] : ['in'];
  return data.error_count > 0 ? [...views, 'errors'] : views;
}

/** The initial view: a node's output, or its input if it has no output. */
function firstView(data: NodeData): View {
  const hasResult = data.has_display || totalOf(data.outputs) > 0;
  const hasFailed = (data.errors.at(-1)?.time ?? -1) > newestOf(data.outputs);
  if (hasFailed) return data.inputs.length > 0 ? 'in' : 'errors';
  return hasResult || (data.outputs.length > 0 && data.inputs.length === 0) ? 'out' : 'in';
}

function countOf(data: NodeData, view: View): number {
  if (view === 'errors') return data.error_count;
  return totalOf(view === 'in' ? data.inputs : data.outputs);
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
          className="vgd-button"
          title={pin ? undefined : 'Save this output and reuse it instead of running the node'}
          data-testid={pin ? 'unpin-output' : 'pin-output'}
          onClick={() => {
            if (!pin) return void pinOutput(scope(), entry.id);
            actions.change(writer => {
              setPin(writer, entry.id, null);
            });
          }}
        >
          <Icon name="pin" size={12} /> {pin ? 'Unpin' : 'Pin'}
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
