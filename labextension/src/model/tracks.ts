/**
 * Orders a layered graph from top to bottom. Vertices that follow each other form a track, which is
 * drawn as one straight row, and the tracks are stacked so that few wires cross.
 */

/** A node, or the place where a long wire passes a column. */
export interface Vertex {
  readonly id: string;
  readonly column: number;
}

/** A piece of a wire between neighboring columns. */
export interface Segment {
  readonly from: Vertex;
  readonly to: Vertex;
  /** Its places among the outputs of `from` and the inputs of `to`, from the top. */
  readonly output: number;
  readonly input: number;
  /** Both ends belong to the same long wire. */
  readonly isInner: boolean;
}

export interface Track {
  readonly vertices: Vertex[];
  /** The tracks that must be above this one. */
  readonly above: Set<Track>;
}

/** With more tracks than this, searching for the fewest crossings takes too long. */
const MAX_SEARCHED = 24;

/**
 * Returns the tracks from top to bottom.
 *
 * @param orders Vertices that must be drawn from top to bottom. Where two orders contradict each
 *   other, the earlier one holds.
 */
export function stackedTracks(
  vertices: readonly Vertex[],
  segments: readonly Segment[],
  orders: readonly (readonly Vertex[])[]
): Track[] {
  const trackOf = new Map<Vertex, Track>(
    vertices.map(vertex => [vertex, { vertices: [vertex], above: new Set() }])
  );
  for (const order of orders) {
    const tracks = order.flatMap(vertex => trackOf.get(vertex) ?? []);
    for (const [index, lower] of tracks.entries()) {
      const upper = tracks[index - 1];
      if (upper && upper !== lower && !allAbove(upper).has(lower)) lower.above.add(upper);
    }
  }
  joinTracks(trackOf, segments);

  const tracks = topDown(new Set(trackOf.values()));
  if (tracks.length > MAX_SEARCHED) return tracks;
  const cost = (stack: readonly Track[]): number => costOf(stack, segments, trackOf);
  const above = new Map(tracks.map(track => [track, allAbove(track)]));
  let stack: Track[] = [];
  // The second round moves each track again, now that all others have a place.
  for (const track of [...tracks, ...tracks]) {
    const others = stack.filter(other => other !== track);
    const first = others.findLastIndex(other => above.get(track)?.has(other)) + 1;
    const firstBelow = others.findIndex(other => above.get(other)?.has(track));
    let least = Infinity;
    for (let index = firstBelow < 0 ? others.length : firstBelow; index >= first; index--) {
      const candidate = others.toSpliced(index, 0, track);
      const candidateCost = cost(candidate);
      if (candidateCost < least) [stack, least] = [candidate, candidateCost];
    }
  }
  return stack;
}

function allAbove(track: Track): Set<Track> {
  const tracks = new Set(track.above);
  for (const each of tracks) for (const next of each.above) tracks.add(next);
  return tracks;
}

/** Joins the tracks at the ends of each segment, unless one of them must be above the other. */
function joinTracks(trackOf: Map<Vertex, Track>, segments: readonly Segment[]): void {
  const byPriority = segments.toSorted(
    (a, b) => Number(b.isInner) - Number(a.isInner) || a.input - b.input || a.output - b.output
  );
  const constrained = new Set([...trackOf.values()].filter(({ above }) => above.size > 0));
  for (const { from, to } of byPriority) {
    const left = trackOf.get(from);
    const right = trackOf.get(to);
    if (!left || !right || left.vertices.at(-1) !== from || right.vertices[0] !== to) continue;
    if (allAbove(left).has(right) || allAbove(right).has(left)) continue;
    left.vertices.push(...right.vertices);
    for (const vertex of right.vertices) trackOf.set(vertex, left);
    for (const upper of right.above) left.above.add(upper);
    if (constrained.delete(right)) constrained.add(left);
    for (const track of constrained) if (track.above.delete(right)) track.above.add(left);
  }
}

/** Sorts tracks so that each comes after those that must be above it. */
function topDown(tracks: Iterable<Track>): Track[] {
  const sorted = new Set<Track>();
  const add = (track: Track): void => {
    if (sorted.has(track)) return;
    track.above.forEach(add);
    sorted.add(track);
  };
  for (const track of tracks) add(track);
  return [...sorted];
}

/** The number of crossings among the tracks of a stack. Shorter wires break a tie. */
function costOf(
  stack: readonly Track[],
  segments: readonly Segment[],
  trackOf: ReadonlyMap<Vertex, Track>
): number {
  const rows = new Map<Track | undefined, number>(stack.map((track, row) => [track, row]));
  const gaps = new Map<number, { start: number; end: number; segment: Segment }[]>();
  let crossings = 0;
  let length = 0;
  for (const segment of segments) {
    const start = rows.get(trackOf.get(segment.from));
    const end = rows.get(trackOf.get(segment.to));
    if (start === undefined || end === undefined) continue;
    const gap = gaps.get(segment.from.column) ?? [];
    for (const other of gap) {
      const left = start - other.start || segment.output - other.segment.output;
      const right = end - other.end || segment.input - other.segment.input;
      if (left * right < 0) crossings += 1;
    }
    gap.push({ start, end, segment });
    gaps.set(segment.from.column, gap);
    length += Math.abs(end - start);
  }
  return crossings * segments.length * MAX_SEARCHED + length;
}
