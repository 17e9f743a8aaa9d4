/**
 * The bar with a cell for each item of a loop, and the details of the chosen one; see
 * `vgd_kernel/features/tables/notebook/item_questions.py`.
 */

import { useEffect, useState, type JSX } from 'react';
import { useEditor, useLive } from '../../../../canvas/context.js';
import { KEPT_EVENTS } from '../../../../canvas/data/keptEvents.js';
import { useIsLocal } from '../../../../canvas/data/useRowViews.js';
import { useRovingFocus } from '../../../../canvas/rovingFocus.js';
import { renderSlot, SLOTS } from '../../../../canvas/slots.js';
import { askOrNotify } from '../../../../canvas/watch/requests.js';
import { isObject, type Entry, type Json } from '../../../../model/entry.js';
import type { ItemStates } from '../../../../model/frames.js';
import { nodeLabel } from '../../../../model/labels.js';
import { grouped } from '../../../../model/nodeData.js';
import { builtinType } from '../../../../model/palette.js';
import { reasonOf } from '../../../../model/reason.js';
import { durationText } from '../../../../model/time.js';
import { ITEM_STATES, loopNodes } from '../../model/loops.js';

interface Item {
  /** Its position, from 0. */
  readonly at: number;
  readonly label: string;
  readonly state: string;
  readonly worker: string;
  readonly duration_s: number | null;
  readonly error: string;
  /** The ID of the step that has failed. */
  readonly step: string;
  readonly notebooks: Readonly<Record<string, string>>;
  readonly next_failed?: number | null;
}

export function ItemsPane({ start }: { readonly start: Entry }): JSX.Element | null {
  const { live } = useEditor();
  const items = useLive(live, view => view.node(start.id).status?.items, `node:${start.id}`);
  return items?.total ? <Items {...{ start, items }} /> : null;
}

/** The chosen item. A kernel remembers the choice, because its data panel follows it. */
function useItem(node: string, items: ItemStates) {
  const { host, live } = useEditor();
  const isLocal = useIsLocal();
  const [answer, setAnswer] = useState<{ item?: Item; reason?: string }>({});
  const [request, setRequest] = useState<{ at?: number; then?: (item: Item) => void }>({});
  const progress = JSON.stringify(items.counts);
  useEffect(() => {
    let isOver = false;
    const { at, then } = request;
    const ask = async (): Promise<Json> => {
      if (isLocal) return host.ask('loop.item', { node, at: at ?? null });
      const args = { start: at ?? 0, count: 1 };
      const records = await host.ask('node.read', { node, name: 'items', args });
      const [record] = records as readonly Json[];
      return isObject(record) ? { ...record, at: args.start, notebooks: {} } : null;
    };
    ask().then(
      value => {
        if (isOver) return;
        const item = value as unknown as Item | null;
        setAnswer(item ? { item } : {});
        if (!then) return;
        if (item) then(item);
        live.dataChanged();
        setRequest(isLocal || at === undefined ? {} : { at });
      },
      (error: unknown) => {
        if (!isOver) setAnswer({ reason: reasonOf(error) });
      }
    );
    return () => {
      isOver = true;
    };
  }, [host, live, isLocal, node, request, progress]);
  return { ...answer, setRequest };
}

function Items({ start, items }: { start: Entry; items: ItemStates }): JSX.Element {
  const { host, live, palette, scope } = useEditor();
  const { item, reason, setRequest } = useItem(start.id, items);
  const { ref, onKeyDown } = useRovingFocus();
  const { total, counts, states } = items;
  const isIdle = !counts['running'] && !counts['waiting'];
  const canRepeat = useIsLocal() && host.capabilities.run && isIdle;

  /** Selects the step that has failed, or else keeps to a step of the loop. */
  const showData = ({ step }: Item): void => {
    const { snapshot, graph, ui } = scope();
    const steps = loopNodes(start, snapshot.byId, palette)
      .filter(({ type }) => builtinType(palette, type) !== 'collect')
      .map(({ id }) => id);
    const selected = steps.find(id => id === step) ?? steps.find(id => graph.selected.has(id));
    graph.select([selected ?? steps.at(-1) ?? start.id]);
    ui.set({ dataPanel: 'open' });
  };
  const choose = (at: number) => (): void => {
    setRequest({ at, then: showData });
  };
  const repeat = (at: number | null) => (): void => {
    void askOrNotify(host, live, 'loop.repeat', { node: start.id, at });
  };
  const button = (text: string, onClick: () => void): JSX.Element => (
    <button type="button" className="vgd-button" onClick={onClick}>
      {text}
    </button>
  );
  const label = nodeLabel(start, palette.get(start.type));
  const nextFailed = item?.next_failed;
  return (
    <section className="vgd-items" data-testid={`items-${start.id}`} {...KEPT_EVENTS}>
      <div>
        <strong>{label}</strong>
        <div role="toolbar" aria-label={`Items of ${label}`} ref={ref} onKeyDown={onKeyDown}>
          {states.map((state, at) => (
            <button
              key={at}
              type="button"
              title={`Item ${at + 1}: ${state}`}
              aria-pressed={at === item?.at}
              data-item={state}
              onClick={choose(at)}
            />
          ))}
        </div>
        <span className="vgd-quiet" data-testid="item-counts">
          {total > states.length ? `and ${grouped(total - states.length)} more · ` : ''}
          {ITEM_STATES.filter(state => counts[state])
            .map(state => `${grouped(counts[state] ?? 0)} ${state}`)
            .join(', ')}
        </span>
        {canRepeat && counts['failed'] ? button('Repeat failed items', repeat(null)) : null}
      </div>
      {item ? (
        <div data-testid="chosen-item">
          <label>
            Item{' '}
            <input
              key={item.at}
              type="number"
              min={1}
              max={total}
              defaultValue={item.at + 1}
              onKeyDown={({ key, currentTarget: input }) => {
                if (key === 'Enter' && input.reportValidity() && input.value) {
                  setRequest({ at: input.valueAsNumber - 1, then: showData });
                }
              }}
            />
          </label>
          <span>{item.label}</span>
          <span className="vgd-quiet">
            {[item.state, item.duration_s && durationText(item.duration_s), item.worker]
              .filter(Boolean)
              .join(' · ')}
          </span>
          {Object.entries(item.notebooks).map(([node, path]) => (
            <span key={node}>{renderSlot(SLOTS.executedCopies, { node, path })}</span>
          ))}
          {canRepeat ? button('Repeat item', repeat(item.at)) : null}
          {typeof nextFailed === 'number' ? button('Next failed item', choose(nextFailed)) : null}
        </div>
      ) : null}
      {item?.error ? <p data-testid="item-error">{item.error}</p> : null}
      {reason ? <span className="vgd-quiet">{reason}</span> : null}
    </section>
  );
}
