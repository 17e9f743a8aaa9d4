/**
 * Shows a flow that cells build in an automatic layout, until the user moves a node.
 *
 * The layout is only a view. The document keeps the positions that the code gives, so a layout
 * reaches neither the code, nor the notebook's metadata, nor the undo history, nor a result. The
 * first move writes all positions as they are shown, in the same undo step.
 */

import { Emitter } from './emitter.js';
import { isPlaced, sameJson, tabOf, type Entry } from './entry.js';
import type { FlowSnapshot, FlowStore, FlowWriter } from './flow.js';
import type { Point } from './geometry.js';
import type { SizeOf } from './groups.js';
import { inputOrders, inputsOf, ordersInputs } from './inputOrder.js';
import { layOut, type Layout, type LayoutGraph, type WireRoute } from './layout.js';
import type { FooterOf } from './previewSpace.js';
import type { Conflict } from './revisions/merge.js';
import { wiresOn } from './wires.js';

/** The cells that build the flow. */
export interface LayoutOwner {
  state(): { readonly isAutomatic: boolean };
  subscribe(listener: () => void): () => void;
  /** Ends the automatic layout with the edit that is being made. */
  keepPositions(): void;
}

export interface Measures {
  readonly sizeOf: SizeOf;
  readonly footerOf: FooterOf;
  /** The width at which a flow wraps. */
  readonly room: number;
}

/** Frames and ports have positions of their own. See `vgd_kernel/notebook/cells/layout.py`. */
const PLACED_TYPES: ReadonlySet<string> = new Set(['group', 'subflow']);

const NO_ROUTES: ReadonlyMap<string, WireRoute> = new Map();

export class TidyStore implements FlowStore {
  private readonly emitter = new Emitter();
  private last: { source: FlowSnapshot; measures: Measures; shown: FlowSnapshot } | null = null;
  private layout: Layout = { places: new Map(), routes: new Map() };
  private layoutKey = '';
  private readonly shownEntries = new WeakMap<Entry, Entry>();

  constructor(
    private readonly store: FlowStore,
    private readonly owner: LayoutOwner,
    private measures: Measures
  ) {}

  measure(change: Partial<Measures>): void {
    this.measures = { ...this.measures, ...change };
    this.emitter.emit();
  }

  subscribe = (listener: () => void): (() => void) => {
    const stops = [this.emitter, this.store, this.owner].map(each => each.subscribe(listener));
    return () => {
      for (const stop of stops) stop();
    };
  };

  getSnapshot = (): FlowSnapshot => {
    const source = this.store.getSnapshot();
    if (!this.owner.state().isAutomatic) return source;
    const { last, measures } = this;
    if (last?.source === source && last.measures === measures) return last.shown;
    const hasChanged = this.layOutTabs(source.entries);
    let content = last?.shown;
    if (!content || hasChanged || last?.source.entries !== source.entries) {
      const entries = source.entries.map(entry => this.at(entry, this.layout.places.get(entry.id)));
      content = { ...source, entries, byId: new Map(entries.map(entry => [entry.id, entry])) };
    }
    const isSame = content === last?.shown && last.source === source;
    const shown = isSame ? content : { ...source, entries: content.entries, byId: content.byId };
    this.last = { source, measures, shown };
    return shown;
  };

  /** The routes of the wires by ID. It is empty once the user has moved a node. */
  routes = (): ReadonlyMap<string, WireRoute> => {
    this.getSnapshot();
    return this.owner.state().isAutomatic ? this.layout.routes : NO_ROUTES;
  };

  change(command: (writer: FlowWriter) => void, merge?: string): void {
    if (!this.owner.state().isAutomatic) {
      this.store.change(command, merge);
      return;
    }
    const before = this.getSnapshot();
    this.store.change(writer => {
      const places = new Map(this.layout.places);
      const shown = this.writerOver(writer, places);
      command(shown);
      const after = shown.entries();
      if (after.some(({ type }) => PLACED_TYPES.has(type)) || isMove(before, after)) {
        for (const [id, { x, y }] of places) writer.update(id, { x, y });
        this.owner.keepPositions();
      } else listChangedInputs(writer, before.entries, after);
    }, merge);
  }

  undo(): void {
    this.store.undo();
  }

  redo(): void {
    this.store.redo();
  }

  decide(conflicts: readonly Conflict[], side: 'ours' | 'theirs'): void {
    this.store.decide(conflicts, side);
  }

  /** Returns whether the layout has changed. Most edits leave sizes and wires as they are. */
  private layOutTabs(entries: readonly Entry[]): boolean {
    const { sizeOf, footerOf, room } = this.measures;
    const placed = entries.filter(isPlaced);
    const graphs = [...new Set(placed.map(tabOf))].map((tab): LayoutGraph => {
      const own = placed.filter(entry => tabOf(entry) === tab);
      return {
        nodes: new Map(own.map(each => [each.id, { size: sizeOf(each), foot: footerOf(each) }])),
        wires: wiresOn(own, tab),
        orders: inputOrders(own)
      };
    });
    const key = JSON.stringify([
      room,
      graphs.map(graph => ({ ...graph, nodes: [...graph.nodes] }))
    ]);
    if (key === this.layoutKey) return false;
    const layouts = graphs.map(graph => layOut(graph, room));
    this.layoutKey = key;
    this.layout = {
      places: new Map(layouts.flatMap(({ places }) => [...places])),
      routes: new Map(layouts.flatMap(({ routes }) => [...routes]))
    };
    return true;
  }

  /** An entry at a position. It keeps its identity while neither changes. */
  private at(entry: Entry, place: Point | undefined): Entry {
    if (!place) return entry;
    const known = this.shownEntries.get(entry);
    if (known?.['x'] === place.x && known['y'] === place.y) return known;
    const shown = { ...entry, x: place.x, y: place.y };
    this.shownEntries.set(entry, shown);
    return shown;
  }

  /** A writer that reads and writes the positions of the existing nodes in `places`. */
  private writerOver(writer: FlowWriter, places: Map<string, Point>): FlowWriter {
    const shown = (entry: Entry): Entry => this.at(entry, places.get(entry.id));
    return {
      ...writer,
      get: id => {
        const entry = writer.get(id);
        return entry && shown(entry);
      },
      entries: () => writer.entries().map(shown),
      update: (id, fields) => {
        const place = places.get(id);
        const { x = place?.x, y = place?.y, ...others } = fields;
        if (place) places.set(id, { x: Number(x), y: Number(y) });
        const written = place ? others : fields;
        if (Object.keys(written).length > 0) writer.update(id, written);
      }
    };
  }
}

/** Whether an edit only moved nodes. Other edits also push nodes aside, which the layout redoes. */
function isMove({ byId }: FlowSnapshot, after: readonly Entry[]): boolean {
  const changed = after.filter(entry => entry !== byId.get(entry.id));
  const settings = (entry: Entry | undefined) => ({ ...entry, x: 0, y: 0, order: null });
  const hasMoved = ({ id, x, y }: Entry): boolean =>
    x !== byId.get(id)?.['x'] || y !== byId.get(id)?.['y'];
  return (
    after.length === byId.size &&
    changed.some(hasMoved) &&
    changed.every(entry => sameJson(settings(entry), settings(byId.get(entry.id))))
  );
}

/**
 * Writes down the order of a rewired node's inputs as it is shown, since the document has other
 * positions. The kernel removes an `order` that the code gives anyway.
 */
function listChangedInputs(
  writer: FlowWriter,
  before: readonly Entry[],
  after: readonly Entry[]
): void {
  for (const entry of after.filter(ordersInputs)) {
    const inputs = inputsOf(after, entry.id);
    const isRewired = !sameJson(inputs.toSorted(), inputsOf(before, entry.id).toSorted());
    if (isRewired && inputs.length > 1) writer.update(entry.id, { order: inputs });
  }
}
