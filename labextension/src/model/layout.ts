/**
 * Lays out nodes in columns from left to right, and routes the wires between them.
 *
 * The order of a node's inputs follows their heights, also when they are in different columns.
 * Layout libraries only order the nodes within a column, so they could change a result.
 */

import type { WireEnds } from './entry.js';
import type { Point, Size } from './geometry.js';
import { stackedTracks, type Segment, type Vertex } from './tracks.js';
import { wireId } from './wires.js';

export interface LayoutNode {
  readonly size: Size;
  /** What it displays below its left edge, besides a status. */
  readonly foot: Size;
}

export interface LayoutGraph {
  readonly nodes: ReadonlyMap<string, LayoutNode>;
  readonly wires: readonly WireEnds[];
  /** Nodes that must be drawn from top to bottom. In a contradiction, the earlier list holds. */
  readonly orders: readonly (readonly string[])[];
}

/** The way of a wire, which leaves its output horizontally. */
export interface WireRoute {
  /** Where it may first change its height. */
  readonly turnX: number;
  readonly via: readonly Point[];
  /** It leads back to the start of the next band, with the first two of `via` as its corners. */
  readonly wraps: boolean;
}

export interface Layout {
  /** The center of each node. */
  readonly places: Map<string, Point>;
  /** By wire ID. A wire that closes a loop has none. */
  readonly routes: Map<string, WireRoute>;
}

const GRID = 10;
const MARGIN = 40;
const COLUMN_GAP = 50;

/** Room below a node for its status and metrics, and above it for its badges. */
export const STATUS_HEIGHT = 40;
const BADGES = 10;

/** The height that a passing wire takes, and its distance from a band that it wraps around. */
const LANE = 20;

const onGrid = (value: number): number => Math.ceil(value / GRID) * GRID;

/**
 * Unconnected parts of the graph go below each other.
 *
 * @param room The width at which a part continues in a new band, where only one output leads on.
 */
export function layOut(graph: LayoutGraph, room = Infinity): Layout {
  const layout: Layout = { places: new Map(), routes: new Map() };
  let top = MARGIN;
  for (const part of connectedParts(graph)) {
    const columnOf = columnsOf(part);
    let before: Band | undefined;
    for (const ids of bandsOf(part, columnOf, room)) {
      const band = drawBand(subgraph(part, ids), columnOf, top, layout);
      if (before) routeWraps(before, band, layout);
      before = band;
      top = band.bottom + LANE;
    }
    top -= LANE;
  }
  return layout;
}

/** Some nodes, with all wires into them. In a band, these include the wires from the band above. */
function subgraph(graph: LayoutGraph, ids: ReadonlySet<string>): LayoutGraph {
  const wires = graph.wires.filter(
    ({ source, target }) => graph.nodes.has(source) && ids.has(target)
  );
  const ends = new Set([...ids, ...wires.map(({ source }) => source)]);
  const orders = graph.orders.map(order => order.filter(id => ends.has(id)));
  return {
    nodes: new Map([...graph.nodes].filter(([id]) => ids.has(id))),
    wires,
    orders: orders.filter(({ length }) => length > 1)
  };
}

function connectedParts(graph: LayoutGraph): LayoutGraph[] {
  const neighbors = new Map([...graph.nodes.keys()].map(id => [id, [] as string[]]));
  const groups = [...graph.wires.map(({ source, target }) => [source, target]), ...graph.orders];
  for (const group of groups) {
    const members = group.filter(id => neighbors.has(id));
    for (const id of members) neighbors.get(id)?.push(...members);
  }
  const parts: LayoutGraph[] = [];
  const seen = new Set<string>();
  for (const start of neighbors.keys()) {
    if (seen.has(start)) continue;
    const ids = new Set([start]);
    for (const id of ids) {
      seen.add(id);
      for (const next of neighbors.get(id) ?? []) ids.add(next);
    }
    parts.push(subgraph(graph, ids));
  }
  return parts;
}

type ColumnOf = (id: string) => number;

/** Puts each node to the right of its senders, except where a wire closes a loop. */
function columnsOf({ nodes, wires }: LayoutGraph): ColumnOf {
  const targets = new Map([...nodes.keys()].map(id => [id, [] as string[]]));
  for (const { source, target } of wires) targets.get(source)?.push(target);
  const forward = new Map<string, string[]>(); // each node comes after all of its receivers
  const path = new Set<string>();
  const visit = (id: string): void => {
    if (forward.has(id)) return;
    path.add(id);
    const receivers = (targets.get(id) ?? []).filter(target => !path.has(target));
    receivers.forEach(visit);
    path.delete(id);
    forward.set(id, receivers);
  };
  const wired = new Set(wires.map(({ target }) => target));
  for (const id of nodes.keys()) if (!wired.has(id)) visit(id);
  for (const id of nodes.keys()) visit(id);

  const columns = new Map<string, number>();
  const columnOf: ColumnOf = id => columns.get(id) ?? 0;
  const afterFork = new Set<string>();
  for (const [id, receivers] of [...forward].reverse()) {
    for (const target of receivers) {
      columns.set(target, Math.max(columnOf(target), columnOf(id) + 1));
      if (receivers.length > 1 || afterFork.has(id)) afterFork.add(target);
    }
  }
  // A short branch, such as the second table of a join, ends right before the node that it feeds.
  for (const [id, receivers] of forward) {
    if (receivers.length > 0 && !afterFork.has(id)) {
      columns.set(id, Math.min(...receivers.map(columnOf)) - 1);
    }
  }
  return columnOf;
}

/** The width of each column, including the previews in it. */
function widthsOf({ nodes }: LayoutGraph, columnOf: ColumnOf): Map<number, number> {
  const widths = new Map<number, number>();
  for (const [id, { size, foot }] of nodes) {
    const column = columnOf(id);
    widths.set(column, onGrid(Math.max(widths.get(column) ?? 0, size.width, foot.width)));
  }
  return new Map([...widths].sort(([one], [other]) => one - other));
}

/** Splits a connected graph into runs of columns that fit a width, as far as its wires allow. */
function bandsOf(graph: LayoutGraph, columnOf: ColumnOf, room: number): Set<string>[] {
  const canStartBand = (column: number, start: number): boolean => {
    const [wire, ...others] = graph.wires.filter(
      ({ source, target }) => columnOf(source) < column !== columnOf(target) < column
    );
    if (!wire || columnOf(wire.source) !== column - 1) return false;
    if (others.length === 0) {
      const isOnlyInput = graph.wires.every(each => each === wire || each.target !== wire.target);
      return isOnlyInput && column - start > 1 && columnOf(wire.target) === column;
    }
    // The sender ends up above the whole band, so it must be the first input wherever it is one.
    const isFirst = graph.orders.every(order => order.indexOf(wire.source) <= 0);
    return isFirst && others.every(each => each.source === wire.source && each.port === wire.port);
  };
  const starts = [0];
  const lefts = new Map<number, number>();
  let left = 0;
  let lastChance = 0;
  for (const [column, width] of widthsOf(graph, columnOf)) {
    const start = starts.at(-1) ?? 0;
    lefts.set(column, left);
    if (room < Infinity && canStartBand(column, start)) lastChance = column;
    if (left + width - (lefts.get(start) ?? 0) > room && lastChance > start)
      starts.push(lastChance);
    left += width + COLUMN_GAP;
  }
  const ids = [...graph.nodes.keys()];
  return starts.map((start, index) => {
    const end = starts[index + 1] ?? Infinity;
    return new Set(ids.filter(id => columnOf(id) >= start && columnOf(id) < end));
  });
}

interface Band {
  readonly graph: LayoutGraph;
  readonly right: number;
  readonly bottom: number;
}

/** Adds the places and routes of one band to a layout. */
function drawBand(graph: LayoutGraph, columnOf: ColumnOf, top: number, layout: Layout): Band {
  const spans = new Map<number, { left: number; right: number }>();
  let right = MARGIN - COLUMN_GAP;
  for (const [column, width] of widthsOf(graph, columnOf)) {
    const left = right + COLUMN_GAP;
    right = left + width;
    spans.set(column, { left, right });
  }
  const spanOf = (column: number) => spans.get(column) ?? { left: MARGIN, right: MARGIN };

  const { vertices, segments, orders, lanes } = layered(graph, columnOf);
  const bottoms = new Map<number, number>(); // of what each column holds so far
  const heights = new Map<Vertex, number>();
  const trackBottoms = new Map<unknown, number>();
  for (const track of stackedTracks(vertices, segments, orders)) {
    const limit = Math.max(top, ...[...track.above].map(upper => trackBottoms.get(upper) ?? top));
    const tops = track.vertices.map(({ id, column }) => {
      return Math.max(limit, bottoms.get(column) ?? top) + reachOf(graph.nodes.get(id)).up;
    });
    const y = onGrid(Math.max(...tops));
    let bottom = y;
    for (const vertex of track.vertices) {
      const node = graph.nodes.get(vertex.id);
      heights.set(vertex, y);
      bottoms.set(vertex.column, y + reachOf(node).down);
      if (!node) continue;
      bottom = Math.max(bottom, y + node.size.height / 2);
      layout.places.set(vertex.id, { x: spanOf(vertex.column).left + node.size.width / 2, y });
    }
    trackBottoms.set(track, bottom);
  }
  for (const [wire, lane] of lanes) {
    const via = lane.flatMap(vertex => {
      const span = spanOf(vertex.column);
      const y = heights.get(vertex) ?? top;
      return [span.left, span.right].map(x => ({ x, y }));
    });
    const turnX = spanOf(columnOf(wire.source)).right;
    layout.routes.set(wireId(wire), { turnX, via, wraps: false });
  }
  return { graph, right, bottom: onGrid(Math.max(...bottoms.values())) };
}

/** How far a node, or else a passing wire, extends from the middle of its row. */
function reachOf(node: LayoutNode | undefined): { up: number; down: number } {
  if (!node) return { up: LANE / 2, down: LANE / 2 };
  const half = node.size.height / 2;
  return { up: half + BADGES, down: half + Math.max(STATUS_HEIGHT, node.foot.height) };
}

/** Cuts the forward wires into segments, with a vertex in each column that they pass. */
function layered(graph: LayoutGraph, columnOf: ColumnOf) {
  const ends = [...graph.nodes.keys(), ...graph.wires.map(({ source }) => source)];
  const byId = new Map<string, Vertex>(ends.map(id => [id, { id, column: columnOf(id) }]));
  const vertices = [...byId.values()];
  const segments: Segment[] = [];
  const lanes = new Map<WireEnds, Vertex[]>();
  for (const wire of graph.wires) {
    const source = byId.get(wire.source);
    const target = byId.get(wire.target);
    if (!source || !target || target.column <= source.column) continue;
    const lane = Array.from({ length: target.column - source.column - 1 }, (_, index): Vertex => {
      return { id: '', column: source.column + index + 1 };
    });
    const senders = new Set(
      graph.wires.flatMap(each => (each.target === target.id ? [each.source] : []))
    );
    const order = graph.orders.find(
      ids => ids.length === senders.size && ids.every(id => senders.has(id))
    );
    const input = order?.indexOf(source.id) ?? 0;
    let from = source;
    for (const to of [...lane, target]) {
      const isInner = from !== source && to !== target;
      segments.push({ from, to, output: wire.port, input, isInner });
      from = to;
    }
    vertices.push(...lane);
    lanes.set(wire, lane);
  }
  const orders = graph.orders.map(order => order.flatMap(id => byId.get(id) ?? []));
  return { vertices, segments, orders, lanes };
}

/** Leads the wires from the end of a band to the start of the next, through the gap between them. */
function routeWraps(upper: Band, lower: Band, { routes }: Layout): void {
  const turnX = upper.right + LANE;
  const y = upper.bottom + LANE / 2;
  const corners = [turnX, MARGIN - LANE].map(x => ({ x, y }));
  for (const wire of lower.graph.wires) {
    if (!upper.graph.nodes.has(wire.source)) continue;
    const lane = routes.get(wireId(wire))?.via ?? [];
    routes.set(wireId(wire), { turnX, via: [...corners, ...lane], wraps: true });
  }
}
