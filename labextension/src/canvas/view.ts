/** Controls and remembers each tab's viewport (fit, center, pan), and positions new nodes. */

import {
  getViewportForBounds,
  type ReactFlowInstance,
  type useReactFlowStoreApi,
  type Viewport
} from '@xyflow/react';
import {
  orientedBox,
  orientedPoint,
  type Direction,
  type Point,
  type Size
} from '../model/geometry.js';
import { isPlaced, tabOf, wiresOf, type Entry } from '../model/entry.js';
import { boxOf, type Box } from '../model/groups.js';
import type { NodeType } from '../model/palette.js';
import {
  downTo,
  footerBeside,
  NO_FOOTER,
  PREVIEW,
  previewSize,
  withFooter
} from '../model/previewSpace.js';
import { nodeWidth } from './size.js';
import { beside, endOfRow, isAfter } from '../model/rowPlacement.js';
import { footers, shownEntries, sizing, type CanvasNode, type Wire } from './elements.js';
import { prefersReducedMotion } from './animation.js';
import { framed } from './form/placement.js';
import { READABLE, SIDE_PX } from './room.js';
import { placePreviews } from './stage/previews.js';
import type { EditorState } from './state.js';

/** It leaves room for the zoom buttons, which are at the left of a downward flow. */
const PADDING = {
  right: { x: SIDE_PX, top: 24, bottom: 52 },
  down: { x: SIDE_PX + 12, top: 12, bottom: 4 }
};
const GLIDE_MS = 200;

/** The maximum zoom when fitting a tab, a selection, or a tab that shares the height with a table. */
const MAX_ZOOM = { all: 1, some: 1.5, aboveTable: 0.84 };

/** Room around a node, for its button and the beginning of its wires. */
const BESIDE = 40;

/** The size of a status or metrics line below a node. */
const LINE: Size = { width: 130, height: 20 };

/** A new node whose name is not known yet, with some room around it. */
const NEW = { w: 140, h: 50 };

type Parts = Pick<EditorState, 'graph' | 'host' | 'live' | 'palette' | 'snapshot' | 'store' | 'ui'>;

/** Placement hints for a new node: the pointer position and the nodes it is wired to. */
export interface Neighbors {
  readonly at?: Point | undefined;
  readonly unpointed?: boolean;
  readonly from?: { readonly node: string } | null;
  readonly before?: string;
}

interface Extent {
  readonly width: number;
  readonly height: number;
}

/** A tab's saved viewport, and the time when its animation ends. */
interface SavedView {
  readonly view: Viewport;
  readonly until: number;
  readonly isBesideForm: boolean;
  /** Recomputes the viewport when the content grows. Null after the user has interacted. */
  readonly find: (() => Viewport) | null;
  /** The last chosen viewport and the stage size then, before panels opened or closed. */
  readonly chosen: {
    readonly view: Viewport;
    readonly stage: Extent;
    /** It is the initial view, which leaves no empty margin while nodes are offscreen. */
    readonly opening: boolean;
  };
}

export class View {
  private readonly saved = new Map<string, SavedView>();
  private savedDirection: Direction = 'right';
  private tab = '';
  private subject = '';
  /** Size of the stage when the view was last set. */
  private extent: Extent = { width: 0, height: 0 };
  private pointer: Point | null = null;
  /** A node was added, and the user has not moved the view since. */
  private hasAdded = false;

  constructor(
    private readonly now: () => Parts,
    private readonly flow: ReactFlowInstance<CanvasNode, Wire>,
    private readonly stage: ReturnType<typeof useReactFlowStoreApi<CanvasNode, Wire>>
  ) {}

  /** Records the pointer's screen position, or null when it leaves the stage. */
  point = (at: Point | null): void => {
    this.pointer = at;
  };

  /** Where the mouse is over the stage, on the grid. */
  pointed = (): Point | null =>
    this.pointer && onGrid(this.flow.screenToFlowPosition(this.pointer));

  /** The position for a new node: at the pointer, or else in the center of the view. */
  cursor = (): Point => this.pointed() ?? this.free();

  /**
   * A position for a new node: `chosen`, moved clear of previews, or else a free spot near the
   * center of the view with room for the node's own preview.
   */
  free = (type?: NodeType, chosen?: Point): Point => {
    const seen = this.seen();
    const at = chosen ?? onGrid({ x: seen.x + seen.w / 2, y: seen.y + seen.h / 2 });
    const { graph, live, palette } = this.now();
    const boxes = graph.nodes
      .filter(node => node.type !== 'frame')
      .flatMap(({ data: { entry } }): Box[] => {
        const box = boxOf(entry, sizing(palette));
        if (!chosen) return [withFooter(box, this.footerOf(entry))];
        const { width: w, height: h } = PREVIEW;
        return live.display(entry.id) ? [{ x: box.x, y: box.y + box.h, w, h }] : [];
      });
    const own = { x: at.x - NEW.w / 2, y: at.y - NEW.h / 2, ...NEW };
    const room = type?.displays && !chosen ? withFooter(own, PREVIEW) : own;
    return { x: at.x, y: at.y + downTo([room], boxes) };
  };

  /**
   * Where a node from the chooser or the palette lines up: beside the node that it is wired to, else
   * after the selected node, else at the end of the row at `at`. Undefined where there is no row.
   */
  inRow = (type: NodeType, neighbors: Neighbors): Point | undefined => {
    const { graph, palette } = this.now();
    const { from, before } = neighbors;
    const direction = this.direction();
    const pointed = neighbors.unpointed ? undefined : neighbors.at;
    const at = pointed && orientedPoint(pointed, direction);
    if (type.inputs === 0 && !before) return undefined; // it begins a row of its own
    const nodes = graph.nodes.filter(node => node.type !== 'frame');
    const box = (node: CanvasNode, foot = NO_FOOTER): Box =>
      orientedBox(withFooter(boxOf(node.data.entry, sizing(palette)), foot), direction);
    const withPreview = (node: CanvasNode): Box => box(node, this.footerOf(node.data.entry));
    const steps = nodes.filter(node => node.type !== 'note');
    const wired = from?.node ?? before;
    const neighbor = steps.find(node =>
      wired === undefined
        ? graph.selected.size === 1 && node.selected && (!at || isAfter(box(node), at))
        : node.id === wired
    );
    const anchor = neighbor
      ? box(neighbor)
      : endOfRow(
          steps.map(node => box(node)),
          at
        );
    if (!anchor) return undefined;
    const w = Math.max(NEW.w, nodeWidth(type.label, type.hasSummary));
    const own = withFooter(
      { x: -w / 2, y: -NEW.h / 2, w, h: NEW.h },
      footerBeside(type.displays ? PREVIEW : NO_FOOTER, w, direction)
    );
    const others = nodes.filter(node => node !== neighbor).map(withPreview);
    // the next node goes beyond its neighbor's preview, and stays in line with the neighbor itself
    const origin = neighbor && !before ? { ...anchor, w: withPreview(neighbor).w } : anchor;
    const next = beside(origin, before ? -1 : 1, orientedBox(own, direction), others, at);
    return orientedPoint(next, direction);
  };

  /** The key of a tab's viewport. A view of one direction would miss the nodes of the other. */
  keyOf = (tab: string): string => (this.direction() === 'down' ? `${tab} down` : tab);

  /** Pans as far as needed to show a new node. */
  include = (tab: string, { x, y }: Point): void => {
    this.hasAdded = true;
    if (this.isZoomedForForm()) return;
    this.measure();
    const { width, height } = this.extent;
    const shown = this.flow.getViewport();
    const view = this.whole(shown.zoom) ?? shown;
    const dx = shift(spanOf(x - NEW.w / 2, NEW.w, view.x, view.zoom), width);
    const dy = shift(spanOf(y - NEW.h / 2, NEW.h, view.y, view.zoom), height);
    if (width === 0 || (dx === 0 && dy === 0 && view === shown)) return;
    const moved = this.withAllRows({ ...view, x: view.x + dx, y: view.y + dy });
    this.save(tab, moved);
    this.glide(moved, 0);
  };

  /** The size of the preview that a node displays or will display. */
  footerOf = (entry: Entry): Size => {
    const { live, palette } = this.now();
    return footers(palette, live, this.direction())(entry);
  };

  /** The visible area in flow coordinates. */
  seen = (): Box => {
    const { transform, width, height } = this.stage.viewportStore.getState();
    const [x, y, zoom] = transform;
    return { x: -x / zoom, y: -y / zoom, w: width / zoom, h: height / zoom };
  };

  /** The height that the stage lacks to show the tab as large as its width allows. */
  missingHeight = (largest = MAX_ZOOM.all): number => {
    const { width, height } = this.stage.viewportStore.getState();
    const { w, h } = this.box(this.entries());
    const { x, top, bottom } = PADDING[this.direction()];
    const fitting = (width - 2 * x) / w;
    const zoom = Math.min(largest, Math.max(READABLE, fitting));
    return h * zoom + top + bottom - height;
  };

  /** Fits the view to these nodes, or to all. */
  fit = (ids?: ReadonlySet<string>): void => {
    this.show(() => this.around(ids), GLIDE_MS);
    if (!ids) this.now().host.code?.storeViewport(this.keyOf(this.tab), null);
  };

  /** Pans as if the stage had scrolled by some pixels. */
  scroll = (by: Point): void => {
    const { x, y, zoom } = this.flow.getViewport();
    if (by.x !== 0 || by.y !== 0) void this.flow.setViewport({ x: x - by.x, y: y - by.y, zoom });
  };

  /** Centers a point, even on a tab that is not shown yet. */
  center = (tab: string, { x, y }: Point): void => {
    const zoom = Math.max(this.flow.getZoom(), READABLE);
    const find = (): Viewport => {
      const { width, height } = this.stage.viewportStore.getState();
      return { x: width / 2 - x * zoom, y: height / 2 - y * zoom, zoom };
    };
    if (tab === this.tab) this.show(find, GLIDE_MS);
    else this.save(tab, find(), find);
  };

  /**
   * Shows a tab. It is fitted at first and when its content or the layout changes. After user
   * interaction, its saved viewport is restored.
   *
   * @param working The user is active, so a resize pans the view and keeps the zoom.
   */
  open = (tab: string, working = false): void => {
    if (this.savedDirection !== this.direction()) this.saved.clear();
    this.savedDirection = this.direction();
    this.saveIfMoved();
    this.tab = tab;
    if (this.stage.viewportStore.getState().width === 0) return;
    this.measure();
    const stored = this.saved.has(tab)
      ? undefined
      : this.now().host.code?.viewport(this.keyOf(tab));
    if (stored) this.save(tab, stored);
    const saved = this.saved.get(tab);
    // a fit to the strip beside a form would outlast the form
    const hasForm = Boolean(this.now().ui.editing);
    if (saved && (working || hasForm || !saved.find)) this.follow(saved);
    else this.show(saved?.find ?? this.first, 0);
  };

  /** Stops fitting a tab automatically once the user edits it. */
  stay = (tab: string): void => {
    if (this.isZoomedForForm()) return;
    this.measure();
    this.save(tab, this.flow.getViewport());
  };

  /** Returns to the tab's initial view. */
  begin = (): void => {
    this.show(this.first, GLIDE_MS);
  };

  /** Makes a tab open with this node readable, even if other nodes are then out of sight. */
  openAt = (id: string): void => {
    this.subject = id;
  };

  /** The whole tab if that is readable, or else its start and the selected node. */
  private readonly first = (): Viewport => {
    const whole = this.around();
    const entries = this.entries();
    if (entries.length === 0 || whole.zoom >= READABLE) return whole;
    const { width, height } = this.stage.viewportStore.getState();
    const all = this.box(entries);
    const padding = PADDING[this.direction()];
    const x = Math.max(padding.x, (width - all.w * READABLE) / 2) - all.x * READABLE;
    const y = Math.max(padding.top, (height - all.h * READABLE) / 2) - all.y * READABLE;
    const subject = this.entries(new Set([this.subject, ...this.now().graph.selected]));
    const [along, across] = this.direction() === 'down' ? ['y', 'x'] : ['x', 'y'];
    const fromStart = entries.toSorted(
      (a, b) => Number(a[along]) - Number(b[along]) || Number(a[across]) - Number(b[across])
    );
    const own = this.box(subject.length > 0 ? subject : fromStart.slice(0, 1));
    return {
      x: x + shift(spanOf(own.x, own.w, x, READABLE), width),
      y: y + shift(spanOf(own.y, own.h, y, READABLE), height),
      zoom: READABLE
    };
  };

  private direction(): Direction {
    return this.now().store.getSnapshot().direction ?? 'right';
  }

  private measure(): void {
    const { width, height } = this.stage.viewportStore.getState();
    this.extent = { width, height };
  }

  /** Saves the viewport if the user has moved it. */
  private saveIfMoved(): void {
    const saved = this.saved.get(this.tab);
    if (!saved || performance.now() < saved.until) return;
    const view = this.flow.getViewport();
    const { x, y, zoom } = saved.view;
    if (Math.hypot(view.x - x, view.y - y) + Math.abs(view.zoom - zoom) < 0.01) return;
    this.hasAdded = false;
    this.save(this.tab, view);
  }

  private save(tab: string, view: Viewport, find: (() => Viewport) | null = null): void {
    const chosen = { view, stage: this.extent, opening: find === this.first };
    this.saved.set(tab, { view, until: 0, find, chosen, isBesideForm: false });
  }

  private show(find: () => Viewport, duration: number): void {
    const view = find();
    this.save(this.tab, view, find);
    this.glide(view, duration);
  }

  /** Adapts a saved viewport to the stage size, keeping its center or the active node visible. */
  private follow({ chosen }: SavedView): void {
    const { width, height } = this.extent;
    const { zoom } = chosen.view;
    let { x, y } = chosen.view;
    const entries = chosen.opening || this.hasAdded ? this.entries() : [];
    if (entries.length > 0) {
      const all = this.box(entries);
      x += filling(spanOf(all.x, all.w, x, zoom), width);
      y += filling(spanOf(all.y, all.h, y, zoom), height);
    }
    const middle = {
      x: (chosen.stage.width / 2 - chosen.view.x) / zoom,
      y: (chosen.stage.height / 2 - chosen.view.y) / zoom
    };
    x += shift(spanOf(middle.x, 0, x, zoom), width);
    y += shift(spanOf(middle.y, 0, y, zoom), height);
    const focused = this.withNeighbors(this.withWork(this.whole(zoom) ?? { x, y, zoom }, chosen));
    const view = entries.length > 0 || this.now().ui.editing ? this.withAllRows(focused) : focused;
    const isBesideForm = this.now().ui.panel === 'form';
    this.saved.set(this.tab, { view, until: 0, find: null, chosen, isBesideForm });
    this.glide(view, 0);
  }

  /** Takes back a pan that would cut off one end of a downward flow that fits the height. */
  private withAllRows(view: Viewport): Viewport {
    const entries = this.entries();
    if (this.direction() !== 'down' || entries.length === 0) return view;
    const { y, h } = this.box(entries);
    const { top, bottom } = PADDING.down;
    const span: Span = [view.y + y * view.zoom - top, view.y + (y + h) * view.zoom + bottom];
    const { height } = this.extent;
    return span[1] - span[0] > height + 1 ? view : { ...view, y: view.y + shift(span, height) };
  }

  /** The initial view of a tab that the user is extending, if it has outgrown a zoom. */
  private whole(zoom: number): Viewport | undefined {
    const view = this.hasAdded && !this.now().ui.editing ? this.first() : undefined;
    return view && view.zoom < zoom ? view : undefined;
  }

  private glide(view: Viewport, duration: number): void {
    const saved = this.saved.get(this.tab);
    const glides = prefersReducedMotion() ? 0 : duration;
    if (saved) this.saved.set(this.tab, { ...saved, until: performance.now() + glides });
    void this.flow.setViewport(view, { duration: glides });
  }

  /** Pans to keep the edited node visible, or else a selection that is new or was visible. */
  private withWork(view: Viewport, { view: before, stage }: SavedView['chosen']): Viewport {
    const { graph, snapshot, ui } = this.now();
    const edited = snapshot.byId.get(ui.editing ?? '');
    const open = edited && tabOf(edited) === ui.tab && isPlaced(edited);
    const entries = open ? [edited] : this.entries(graph.selected);
    if (entries.length === 0) return view;
    const box = this.box(entries);
    const [x, y] = [
      spanOf(box.x, box.w, view.x, view.zoom),
      spanOf(box.y, box.h, view.y, view.zoom)
    ];
    const was = [
      shift(spanOf(box.x, box.w, before.x, before.zoom), stage.width),
      shift(spanOf(box.y, box.h, before.y, before.zoom), stage.height)
    ];
    if (!open && !this.hasAdded && was.some(by => by !== 0)) return view;
    const { width, height } = this.extent;
    return { ...view, x: view.x + shift(x, width), y: view.y + shift(y, height) };
  }

  /** Frames the node whose form is open, and the nodes that are wired to it. */
  private withNeighbors(view: Viewport): Viewport {
    const { palette, ui } = this.now();
    const entries = this.entries().filter(isPlaced);
    const edited = entries.find(({ id }) => id === ui.editing);
    if (!edited || ui.panel !== 'form') return view;
    const sendsTo = (one: Entry, other: Entry): boolean => wiresOf(one).flat().includes(other.id);
    const neighbors = entries.filter(entry => sendsTo(entry, edited) || sendsTo(edited, entry));
    const box = (entry: Entry): Box => boxOf(entry, sizing(palette));
    return framed(view, this.extent, box(edited), neighbors.map(box));
  }

  /** Such a zoom ends with its form, so it must not be saved as the user's choice. */
  private isZoomedForForm(): boolean {
    this.saveIfMoved();
    const saved = this.saved.get(this.tab);
    return saved !== undefined && saved.isBesideForm && saved.view.zoom < saved.chosen.view.zoom;
  }

  private entries(ids?: ReadonlySet<string>): Entry[] {
    const { store, ui } = this.now();
    const shown = shownEntries(store.getSnapshot().entries, ui.tab);
    return ids ? shown.filter(({ id }) => ids.has(id)) : shown;
  }

  /** The viewport that fits these nodes, or all. */
  private around(ids?: ReadonlySet<string>): Viewport {
    const entries = this.entries(ids);
    if (entries.length === 0) return this.flow.getViewport();
    const { x, y, w, h } = this.box(entries);
    const { width, height } = this.stage.viewportStore.getState();
    const { minZoom } = this.stage.optionsStore.getState();
    const bounds = { x, y, width: w, height: h };
    const isAboveTable = this.direction() === 'down' && this.now().ui.tablePanel !== null;
    const largest = ids ? MAX_ZOOM.some : isAboveTable ? MAX_ZOOM.aboveTable : MAX_ZOOM.all;
    const { x: side, top, bottom } = PADDING[this.direction()];
    const padding = { x: `${side}px`, top: `${top}px`, bottom: `${bottom}px` } as const;
    return getViewportForBounds(bounds, width, height, minZoom, largest, padding);
  }

  /** The bounding box of entries, including their previews and metrics. */
  private box(entries: readonly Entry[]): Box {
    const { graph, live, palette } = this.now();
    const pictures = placePreviews(graph.nodes, new Set(live.displays().map(({ node }) => node)));
    const above = new Map(
      pictures.filter(({ side }) => side === 'above').map(({ node, box }) => [node, box])
    );
    const corners = entries.map(entry => {
      const { x, y, w, h } = above.get(entry.id) ?? boxOf(entry, sizing(palette));
      // a downward flow has little height to spare, so it is fitted with the charts to come
      const isExpected = this.direction() === 'down' && this.footerOf(entry).height > 0;
      const hasPicture = (isExpected || live.display(entry.id)) && !above.has(entry.id);
      const line = live.metrics(entry.id) ? LINE : NO_FOOTER;
      const foot = hasPicture ? previewSize(entry) : line;
      const below = above.has(entry.id) ? foot : footerBeside(foot, w, this.direction());
      return { x, y, right: x + Math.max(w, below.width), bottom: y + h + below.height };
    });
    const min = (key: 'x' | 'y'): number => Math.min(...corners.map(corner => corner[key]));
    const max = (key: 'right' | 'bottom'): number =>
      Math.max(...corners.map(corner => corner[key]));
    const [x, y] = [min('x'), min('y')];
    return { x, y, w: max('right') - x, h: max('bottom') - y };
  }
}

type Span = readonly [from: number, to: number];

/** The padded screen interval of a box along one axis. */
function spanOf(at: number, size: number, view: number, zoom: number): Span {
  return [view + at * zoom - BESIDE, view + (at + size) * zoom + BESIDE];
}

/** The pan that makes an interval visible, or its start if it does not fit. */
function shift([from, to]: Span, room: number): number {
  return from < 0 ? -from : Math.max(-from, Math.min(0, room - to));
}

/** The pan that removes empty space at one end while content is cut off at the other. */
function filling([from, to]: Span, room: number): number {
  if (from > 0 && to > room) return Math.max(-from, room - to);
  return from < 0 && to < room ? Math.min(-from, room - to) : 0;
}

function onGrid({ x, y }: Point): Point {
  return { x: Math.round(x / 10) * 10, y: Math.round(y / 10) * 10 };
}
