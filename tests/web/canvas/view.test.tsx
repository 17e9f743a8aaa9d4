import { act, createEvent, fireEvent, screen, waitFor, within } from '@testing-library/react';
import { describe, expect, it } from 'vitest';
import { parseFrame } from '../../../labextension/src/model/frames.js';
import { showEditor, type Shown } from './host.js';

const at = (id: string, z: string, x: number, y: number) => ({
  ...{ id, type: 'debug', name: id, z, x, y, wires: [] }
});
const TABS = [
  { id: 't', type: 'tab', label: 'One' },
  { id: 'u', type: 'tab', label: 'Two' },
  at('a', 't', 100, 100),
  at('b', 't', 1300, 800),
  at('c', 'u', 5000, 5000),
  at('d', 'u', 9000, 9000)
];

interface Seen {
  readonly x: number;
  readonly y: number;
  readonly zoom: number;
}

const numbersIn = (text: string): number[] => (text.match(/-?[\d.]+/g) ?? []).map(Number);

/** The stage of the tests is 1600 wide and 1000 high. */
function seen(): Seen {
  const view = document.querySelector<HTMLElement>('.react-flow__viewport')?.style.transform ?? '';
  const [translation = '', scale = ''] = view.split('scale');
  const [x = 0, y = 0] = numbersIn(translation); // jsdom leaves out a y of 0
  const [zoom = 1] = numbersIn(scale);
  return { x, y, zoom };
}

const bottomOf = (y: number): number => seen().y + y * seen().zoom;
const settled = (): Promise<void> =>
  waitFor(() => {
    expect(seen().x).not.toBe(0);
  });

const twoFrames = (): Promise<void> =>
  act(async () => {
    await new Promise(requestAnimationFrame);
    await new Promise(requestAnimationFrame);
  });

function draw({ live }: Shown, node: string): void {
  const event = { kind: 'display', node, bundle: { 'text/plain': 'x' } };
  const frame = parseFrame({ kind: 'live', nodes: {}, metrics: {}, events: [event], dropped: 0 });
  if (!frame) throw new Error('not a frame');
  act(() => {
    live.take(frame);
  });
}

describe('the view', () => {
  it('shows all of a tab, and the picture that a node displays below it', async () => {
    const shown = showEditor([...TABS.slice(0, 3), at('b', 't', 1300, 900)]);
    await settled();
    const before = seen().zoom;
    draw(shown, 'b');
    await waitFor(() => {
      expect(seen().zoom).toBeLessThan(before);
    });
    expect(bottomOf(920 + 130)).toBeLessThan(1000);
  });

  it('of each tab is as it was left', async () => {
    const { run } = showEditor(TABS);
    await settled();
    act(() => {
      run('zoom-out');
    });
    const left = seen();
    fireEvent.click(screen.getByTestId('tab-u'));
    await waitFor(() => {
      expect(seen()).not.toEqual(left);
    });
    fireEvent.click(screen.getByTestId('tab-t'));
    await waitFor(() => {
      expect(seen()).toEqual(left);
    });
  });

  it('shows nodes that come from elsewhere', async () => {
    const { doc } = showEditor([{ id: 't', type: 'tab' }]);
    act(() => {
      doc.change(writer => {
        writer.add(at('far', 't', 5000, 5000));
      });
    });
    await waitFor(() => {
      expect(bottomOf(5000)).toBeCloseTo(500);
    });
  });

  it('stays where the first nodes are put by hand, and shows the one that is edited', async () => {
    const shown = showEditor([]);
    const dataTransfer = { files: [], getData: () => 'debug' };
    const dropAt = (x: number): string => {
      const drop = createEvent.drop(screen.getByTestId('stage'), { dataTransfer });
      Object.defineProperties(drop, { clientX: { value: x }, clientY: { value: 300 } });
      fireEvent(screen.getByTestId('stage'), drop);
      const node = shown.doc.getSnapshot().entries.findLast(({ type }) => type === 'debug');
      expect([node?.['x'], node?.['y']]).toEqual([x, 300]);
      return node?.id ?? '';
    };
    dropAt(400);
    await twoFrames();
    expect(seen()).toEqual({ x: 0, y: 0, zoom: 1 });

    draw(shown, dropAt(1580)); // its form opens
    await waitFor(() => {
      expect(seen().x).toBeLessThan(0);
    });
  });

  it('is moved by the wheel in a notebook after a click, else the notebook scrolls', async () => {
    showEditor(TABS);
    await settled();
    const stage = screen.getByTestId('stage');
    const pane = stage.querySelector('.react-flow__pane') ?? stage;
    const scrolls = (more = {}): boolean => fireEvent.wheel(pane, { deltaY: 50, ...more });
    expect([scrolls(), scrolls({ ctrlKey: true })]).toEqual([true, false]);
    fireEvent.pointerDown(pane);
    expect(scrolls()).toBe(false);
    fireEvent.pointerLeave(stage);
    expect(scrolls()).toBe(true);
  });

  it('goes to a node on another tab', async () => {
    showEditor(TABS);
    await settled();
    fireEvent.keyDown(screen.getByTestId('flow-editor'), { key: 'f', ctrlKey: true });
    const search = screen.getByTestId('chooser-search');
    fireEvent.change(search, { target: { value: '"d"' } });
    fireEvent.keyDown(search, { key: 'Enter' });
    await waitFor(() => {
      expect(bottomOf(9000)).toBeCloseTo(500);
    });
  });

  it('of many nodes shows boxes with their names while it is zoomed', async () => {
    const nodes = Array.from({ length: 220 }, (_, index) =>
      at(`n${index}`, 't', 100 + (index % 20) * 120, 100 + Math.floor(index / 20) * 60)
    );
    const { run } = showEditor([{ id: 't', type: 'tab' }, ...nodes]);
    await twoFrames();
    expect(seen().zoom).toBe(0.8);
    act(() => {
      run('fit');
    });
    await settled();
    expect(seen().zoom).toBeGreaterThan(0.45);
    const pane = document.querySelector('.react-flow__pane');
    if (!pane) throw new Error('no pane');
    fireEvent.wheel(pane, { deltaY: 1, ctrlKey: true, clientX: 800, clientY: 500 });
    const stage = screen.getByTestId('stage');
    expect(stage.dataset['covered']).toBe('true');
    within(stage).getByText('n147', { selector: 'text' });
    await waitFor(() => {
      expect(stage.dataset['covered']).toBe('false');
    });
    expect(within(stage).queryByText('n147', { selector: 'text' })).toBeNull();
  });
});
