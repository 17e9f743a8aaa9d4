import { describe, expect, it } from 'vitest';
import { View } from '../../../labextension/src/canvas/view.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import { PALETTE } from '../samples.js';

type Parts = ConstructorParameters<typeof View>;

const at = (id: string, x: number, y: number) => ({
  ...{ id, type: 'debug', name: id, z: 't', x, y, wires: [] }
});

/** A view on a stage whose size a test changes. */
function viewOf(nodes: readonly unknown[], width: number, height: number) {
  const doc = new FlowDoc();
  doc.load(JSON.stringify([{ id: 't', type: 'tab' }, ...nodes]));
  const stage = { width, height, minZoom: 0.2 };
  const ui = { tab: 't', editing: null as string | null };
  const graph = { selected: new Set<string>(), nodes: [] };
  const live = { display: () => undefined, displays: () => [], metrics: () => undefined };
  const shown = { x: 0, y: 0, zoom: 1 };
  const parts = () => ({
    graph,
    host: {},
    live,
    palette: PALETTE,
    snapshot: doc.getSnapshot(),
    store: doc,
    ui
  });
  const flow = {
    getViewport: () => ({ ...shown }),
    getZoom: () => shown.zoom,
    setViewport: (view: typeof shown) => Object.assign(shown, view)
  };
  const store = { getState: () => stage };
  const view = new View(
    parts as unknown as Parts[0],
    flow as unknown as Parts[1],
    { viewportStore: store, optionsStore: store } as unknown as Parts[2]
  );
  const resize = (to: Partial<typeof stage>): void => {
    Object.assign(stage, to);
    view.open('t', true);
  };
  const place = (x: number, y: number) => [shown.x + x * shown.zoom, shown.y + y * shown.zoom];
  return { view, shown, resize, place, graph, ui };
}

const ROW = [at('a', 100, 100), at('b', 700, 100)];
const LARGE = [at('a', 100, 100), at('b', 4000, 3000)];

describe('what is seen', () => {
  it('keeps its scale and its middle in sight when a panel opens, and is as before when it closes', () => {
    const { view, shown, resize, place } = viewOf(ROW, 1200, 600);
    view.open('t');
    const before = { ...shown };
    resize({ width: 500 });
    expect(shown.zoom).toBe(before.zoom);
    const [middle = 0] = place(400, 100);
    expect([middle > 0, middle < 500]).toEqual([true, true]);
    resize({ width: 1200 });
    expect(shown).toEqual(before);
  });

  it('keeps the node in sight that is selected, or whose form opens', () => {
    const { view, resize, place, graph, ui } = viewOf(ROW, 1200, 600);
    view.open('t');
    graph.selected.add('b');
    resize({ width: 400 });
    expect(place(700, 100)[0]).toBeLessThan(400);
    ui.editing = 'a';
    resize({ width: 380 });
    expect(place(100, 100)[0]).toBeGreaterThan(0);
  });

  it('does not go back to what was selected and left out of sight', () => {
    const { view, shown, resize, graph } = viewOf(LARGE, 1200, 600);
    view.open('t');
    Object.assign(shown, { x: 0, y: 0, zoom: 1 });
    graph.selected.add('b');
    const { x, y } = shown;
    resize({ width: 1000 });
    expect([shown.x, shown.y]).toEqual([x, y]);
  });

  it('does not shrink to the strip beside a form when a chart arrives', () => {
    const { view, shown, resize, ui } = viewOf(ROW, 1200, 600);
    view.open('t');
    const before = { ...shown };
    ui.editing = 'b';
    resize({ width: 300 });
    view.open('t');
    expect(shown.zoom).toBe(before.zoom);
    ui.editing = null;
    resize({ width: 1200 });
    expect(shown).toEqual(before);
  });

  it('opens a large flow readable at its start or its selection, and fits it on request', () => {
    const { view, shown, place, graph } = viewOf(LARGE, 1200, 800);
    const isSeen = ([x = -1, y = -1]: number[]) => x > 0 && x < 1200 && y > 0 && y < 800;
    view.open('t');
    expect([shown.zoom, isSeen(place(100, 100))]).toEqual([0.8, true]);
    graph.selected.add('b');
    view.open('t');
    expect([shown.zoom, isSeen(place(4000, 3000))]).toEqual([0.8, true]);
    view.fit();
    const [left = -1, top = -1] = place(100, 100);
    const [right = Infinity, bottom = Infinity] = place(4000, 3000);
    expect([left > 0, top > 0, right < 1200, bottom < 800]).toEqual([true, true, true, true]);
  });

  it('stays where a hand moved it', () => {
    const { view, shown, resize } = viewOf(ROW, 1200, 600);
    view.open('t');
    Object.assign(shown, { x: -50, y: 20, zoom: 1.4 });
    resize({ width: 1000 });
    expect(shown).toEqual({ x: -50, y: 20, zoom: 1.4 });
  });
});
