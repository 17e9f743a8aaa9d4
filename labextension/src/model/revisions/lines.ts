/** Line-based diff and three-way merge of text. Mirrors `model/revisions/lines.py`. */

/** An unchanged, removed or added line. */
export type Line = readonly [' ' | '-' | '+', string];

/** The size limit of the LCS table. Larger changes are reported as a full replacement. */
const MAX_CELLS = 1_000_000;

/** Diffs two strings by their longest common subsequence of lines. Removals come first. */
export function lineDifference(before: string, after: string): Line[] {
  const old = before.split('\n');
  const fresh = after.split('\n');
  const shorter = Math.min(old.length, fresh.length);
  let start = 0;
  while (start < shorter && old[start] === fresh[start]) start += 1;
  let end = 0;
  while (end < shorter - start && old[old.length - 1 - end] === fresh[fresh.length - 1 - end])
    end += 1;
  const unchanged = (line: string): Line => [' ', line];
  return [
    ...old.slice(0, start).map(unchanged),
    ...middle(old.slice(start, old.length - end), fresh.slice(start, fresh.length - end)),
    ...old.slice(old.length - end).map(unchanged)
  ];
}

function middle(old: readonly string[], fresh: readonly string[]): Line[] {
  const removed = (line: string): Line => ['-', line];
  const added = (line: string): Line => ['+', line];
  if (old.length * fresh.length > MAX_CELLS) return [...old.map(removed), ...fresh.map(added)];
  const longest = longestOf(old, fresh);
  const at = (i: number, j: number): number => longest[i]?.[j] ?? 0;
  const lines: Line[] = [];
  let [i, j] = [0, 0];
  while (i < old.length || j < fresh.length) {
    const [one, other] = [old[i], fresh[j]];
    if (one !== undefined && one === other) {
      lines.push([' ', one]);
      i += 1;
      j += 1;
    } else if (other === undefined || (one !== undefined && at(i + 1, j) >= at(i, j + 1))) {
      lines.push(removed(one ?? ''));
      i += 1;
    } else {
      lines.push(added(other));
      j += 1;
    }
  }
  return lines;
}

/** The length of the longest common subsequence of each two tails. */
function longestOf(old: readonly string[], fresh: readonly string[]): number[][] {
  let below = new Array<number>(fresh.length + 1).fill(0);
  const table = [below];
  for (let i = old.length - 1; i >= 0; i -= 1) {
    const row = new Array<number>(fresh.length + 1).fill(0);
    for (let j = fresh.length - 1; j >= 0; j -= 1) {
      const same = old[i] === fresh[j];
      row[j] = same ? (below[j + 1] ?? 0) + 1 : Math.max(below[j] ?? 0, row[j + 1] ?? 0);
    }
    table.unshift(row);
    below = row;
  }
  return table;
}

/** Lines of the base from `start` to before `end`, and what replaces them. */
interface Hunk {
  readonly start: number;
  end: number;
  readonly lines: string[];
}

/** The text with both changes; null when they touch the same lines differently. */
export function mergeTexts(base: string, ours: string, theirs: string): string | null {
  const mine = hunksOf(lineDifference(base, ours));
  const known = new Set(mine.map(hunk => JSON.stringify(hunk)));
  const other = hunksOf(lineDifference(base, theirs));
  const merged = [...mine, ...other.filter(hunk => !known.has(JSON.stringify(hunk)))];
  merged.sort((one, two) => one.start - two.start || one.end - two.end);
  const lines = base.split('\n');
  const result: string[] = [];
  let at = 0;
  for (const [index, hunk] of merged.entries()) {
    const before = merged[index - 1];
    if (before && hunk.start <= before.end) return null;
    result.push(...lines.slice(at, hunk.start), ...hunk.lines);
    at = hunk.end;
  }
  return [...result, ...lines.slice(at)].join('\n');
}

function hunksOf(lines: readonly Line[]): Hunk[] {
  const hunks: Hunk[] = [];
  let at = 0;
  let current: Hunk | null = null;
  for (const [sign, text] of lines) {
    if (sign === ' ') {
      at += 1;
      current = null;
      continue;
    }
    if (!current) {
      current = { start: at, end: at, lines: [] };
      hunks.push(current);
    }
    if (sign === '-') {
      at += 1;
      current.end += 1;
    } else current.lines.push(text);
  }
  return hunks;
}
