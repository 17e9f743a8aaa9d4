import { describe, expect, it } from 'vitest';
import type { CanvasNode, Wire } from '../../../labextension/src/canvas/elements.js';
import { nextShown, type Part } from '../../../labextension/src/canvas/stage/virtualize.js';

const SIZE = { width: 100, height: 40 };
const nodeAt = (id: string, x: number, y = 50): CanvasNode =>
  ({ id, type: 'flow', position: { x, y }, ...SIZE }) as unknown as CanvasNode;
const wire = (source: string, target: string): Wire => ({
  id: `${source}-${target}`,
  source,
  target
});

/** A row of nodes, 200 apart, each wired to the next; and a wire from the first to the last. */
const NODES = Array.from({ length: 300 }, (_, index) => nodeAt(`n${index}`, index * 200));
const ROW: Part = {
  nodes: NODES,
  wires: [
    ...NODES.slice(1).map((_, index) => wire(`n${index}`, `n${index + 1}`)),
    wire('n0', 'n299')
  ]
};
const viewAt = (left: number) => ({ left, top: 0, right: left + 1000, bottom: 600 });

/** All steps to the end, and how many nodes and wires each brought. */
function rest(shown: ReadonlySet<string>, left: number, moving = false): [Set<string>, number[]] {
  const steps: number[] = [];
  for (let old = shown; ;) {
    const next = nextShown(old, ROW, viewAt(left), moving);
    if (next === old) return [new Set(old), steps];
    steps.push([...next].filter(id => !old.has(id)).length);
    old = next;
  }
}

describe('what is drawn of a large tab', () => {
  it('is at once what is seen, then what lies around it, a few at a time', () => {
    const [shown, steps] = rest(new Set(), 19_900);
    expect(shown.has('n100') && shown.has('n105') && shown.has('n99')).toBe(true);
    expect(shown.has('n90') || shown.has('n120')).toBe(false);
    expect(Math.max(...steps.slice(1))).toBeLessThanOrEqual(16);
  });

  it('has the wires that cross the view, also those whose ends are far away', () => {
    expect(rest(new Set(), 20_000)[0].has('n0-n299')).toBe(true);
  });

  it('stays as it is while the view moves within it, and loses nothing on the way', () => {
    const [shown] = rest(new Set(), 20_000);
    expect(nextShown(shown, ROW, viewAt(20_040), true)).toBe(shown);
    const [moved] = rest(shown, 22_000, true);
    expect(moved.has('n110') && moved.has('n100')).toBe(true);
    expect(rest(moved, 22_000)[0].has('n100')).toBe(false);
  });
});
