import { act, cleanup, fireEvent, screen, waitFor } from '@testing-library/react';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { inputsOf } from '../../../labextension/src/model/inputOrder.js';
import { showEditor } from './host.js';

const editor = () => screen.getByTestId('flow-editor');
const key = (name: string, more = {}): void => {
  fireEvent.keyDown(editor(), { key: name, ...more });
};
const FLOW = [
  { id: 't', type: 'tab', label: 'Main' },
  { id: 'a', type: 'inject', z: 't', x: 100, y: 100, wires: [['b']] },
  { id: 'b', type: 'debug', z: 't', x: 300, y: 140, wires: [] },
  { id: 'c', type: 'debug', z: 't', x: 520, y: 300, wires: [] }
];

describe('arranging', () => {
  it('aligns and distributes what is selected by keys', () => {
    const { doc } = showEditor(FLOW);
    const at = (id: string) => doc.getSnapshot().byId.get(id);
    key('a', { ctrlKey: true });
    key('ArrowUp', { altKey: true, shiftKey: true });
    expect(['a', 'b', 'c'].map(id => at(id)?.['y'])).toEqual([100, 100, 100]);
    key('H', { altKey: true, shiftKey: true, code: 'KeyH' });
    expect(at('b')?.['x']).toBe(310);
    key('z', { ctrlKey: true });
    expect(at('b')?.['x']).toBe(300);
  });

  it('arranges by wires', async () => {
    const { doc, run } = showEditor(FLOW);
    await act(async () => {
      run('layout');
      await Promise.resolve();
    });
    const { byId } = doc.getSnapshot();
    expect(Number(byId.get('b')?.['x'])).toBeGreaterThan(Number(byId.get('a')?.['x']));
    expect(byId.get('a')?.['y']).toBe(byId.get('b')?.['y']);
  });

  it.each([
    [{}, ['b', 'a', 'c']],
    [{ order: ['c', 'a', 'b'] }, ['c', 'a', 'b']]
  ])('keeps the order of inputs, with the fields %j', (fields, inputs) => {
    const step = (id: string, x: number, y: number, target: string) => {
      return { id, type: 'switch', z: 't', x, y, wires: [[target]] };
    };
    const { doc, run } = showEditor([
      ...FLOW.slice(0, 1),
      ...[step('first', 100, 200, 'a'), step('a', 300, 200, 'all')],
      ...[step('b', 100, 100, 'all'), step('c', 100, 300, 'all')],
      { id: 'all', type: 'append tables', z: 't', x: 500, y: 200, wires: [[]], ...fields }
    ]);
    act(() => {
      run('layout');
    });
    const { entries, byId } = doc.getSnapshot();
    const y = (id: string): number => Number(byId.get(id)?.['y']);
    expect(inputsOf(entries, 'all')).toEqual(inputs);
    expect(['a', 'b', 'c'].sort((one, other) => y(one) - y(other))).toEqual(inputs);
    expect(byId.get('all')?.['order']).toEqual('order' in fields ? inputs : undefined);
  });

  it('selects what is connected, of the same type, or the rest', () => {
    showEditor(FLOW);
    const selected = () =>
      ['a', 'b', 'c'].filter(id =>
        screen.getByTestId(`node-${id}`).className.includes('vgd-selected')
      );
    key('f', { ctrlKey: true });
    fireEvent.change(screen.getByTestId('chooser-search'), { target: { value: 'inject' } });
    fireEvent.keyDown(screen.getByTestId('chooser-search'), { key: 'Enter' });
    key('c', { altKey: true, code: 'KeyC' });
    expect(selected()).toEqual(['a', 'b']);
    key('i', { altKey: true, code: 'KeyI' });
    expect(selected()).toEqual(['c']);
    key('t', { altKey: true, code: 'KeyT' });
    expect(selected()).toEqual(['b', 'c']);
  });

  it('leaves a locked tab as it is, and says so', () => {
    const { doc, run, isEnabled } = showEditor(FLOW);
    act(() => {
      run('lock');
    });
    key('a', { ctrlKey: true });
    expect(isEnabled('delete')).toBe(false);
    key('Delete');
    key('ArrowRight');
    expect(doc.getSnapshot().byId.get('a')).toMatchObject({ x: 100 });
    expect(screen.getByTestId('notice').textContent).toMatch(/locked/);
    act(() => {
      run('lock');
    });
    key('Delete');
    expect(doc.getSnapshot().entries).toHaveLength(1);
  });
});

describe('the clipboard by commands', () => {
  const kept = navigator.clipboard;
  let text = '';
  beforeEach(() => {
    text = '';
    const clipboard = {
      writeText: vi.fn((data: string) => Promise.resolve(void (text = data))),
      readText: vi.fn(() => Promise.resolve(text))
    };
    Object.defineProperty(navigator, 'clipboard', { value: clipboard, configurable: true });
  });
  afterEach(() => {
    Object.defineProperty(navigator, 'clipboard', { value: kept, configurable: true });
  });

  it('cuts and pastes through the clipboard of the browser', async () => {
    const { doc, run } = showEditor(FLOW);
    key('a', { ctrlKey: true });
    await act(async () => {
      run('cut');
      await Promise.resolve();
    });
    expect(doc.getSnapshot().entries).toHaveLength(1);
    expect(JSON.parse(text)).toMatchObject([{ id: 'a' }, { id: 'b' }, { id: 'c' }]);
    await act(async () => {
      run('paste');
      await Promise.resolve();
    });
    expect(doc.getSnapshot().entries).toHaveLength(4);
  });

  it('pastes what was copied here when the browser refuses, and says what to do', async () => {
    const refuse = () => Promise.reject(new Error('denied'));
    const clipboard = { writeText: refuse, readText: refuse };
    Object.defineProperty(navigator, 'clipboard', { value: clipboard, configurable: true });
    const { doc, run } = showEditor(FLOW);
    key('a', { ctrlKey: true });
    await act(async () => {
      run('copy');
      await Promise.resolve();
    });
    expect(screen.getByTestId('notice').textContent).toMatch(/press Ctrl\+C/);
    await act(async () => {
      run('paste');
      await Promise.resolve();
    });
    expect(doc.getSnapshot().entries).toHaveLength(7);
  });
});

describe('tabs', () => {
  const TABS = [
    { id: 't', type: 'tab', label: 'One' },
    { id: 'u', type: 'tab', label: 'Two' },
    { id: 'a', type: 'debug', z: 't', x: 100, y: 100, wires: [] }
  ];
  const labels = () =>
    [...document.querySelectorAll('[role="tab"]')].map(element => element.textContent);

  it('are closed with a way back', () => {
    showEditor(TABS);
    fireEvent.click(screen.getByTestId('tab-close-t'));
    expect(labels()).toEqual(['Two']);
    expect(screen.getByTestId('notice').textContent).toContain('Deleted “One” and 1 node.');
    fireEvent.click(screen.getByTestId('notice-offer'));
    expect(labels()).toEqual(['One', 'Two']);
    expect(screen.getByTestId('node-a')).toBeTruthy();
  });

  it('offer no way back that would undo a later edit instead', () => {
    const { doc } = showEditor(TABS);
    fireEvent.click(screen.getByTestId('tab-close-t'));
    act(() => {
      doc.change(writer => {
        writer.update('u', { label: 'Three' });
      });
    });
    expect(screen.queryByTestId('notice')).toBeNull();
    doc.undo();
    expect(doc.getSnapshot().byId.get('u')).toMatchObject({ label: 'Two' });
  });

  it('are reordered by keys and by drag', () => {
    showEditor(TABS);
    key('PageDown', { altKey: true, shiftKey: true });
    expect(labels()).toEqual(['Two', 'One']);
    const data = new Map<string, string>();
    const dataTransfer = {
      setData: (type: string, text: string) => data.set(type, text),
      getData: (type: string) => data.get(type) ?? '',
      get types() {
        return [...data.keys()];
      }
    };
    const tab = (id: string) => screen.getByTestId(`tab-${id}`).parentElement as HTMLElement;
    fireEvent.dragStart(tab('u'), { dataTransfer });
    fireEvent.dragOver(tab('t'), { dataTransfer, clientX: 10 });
    fireEvent.drop(tab('t'), { dataTransfer });
    expect(labels()).toEqual(['One', 'Two']);
  });

  it('are hidden, and found again in the list', () => {
    const { run } = showEditor(TABS);
    act(() => {
      run('hide-tab');
    });
    expect(labels()).toEqual(['Two']);
    fireEvent.click(screen.getByTestId('tab-list'));
    expect(screen.getByTestId('chooser').textContent).toContain('hidden tab');
    fireEvent.change(screen.getByTestId('chooser-search'), { target: { value: 'one' } });
    fireEvent.keyDown(screen.getByTestId('chooser-search'), { key: 'Enter' });
    expect(labels()).toEqual(['One', 'Two']);
  });

  it('are disabled and enabled', () => {
    const { doc, run } = showEditor(TABS);
    act(() => {
      run('disable-tab');
    });
    expect(doc.getSnapshot().byId.get('t')).toMatchObject({ disabled: true });
    expect(screen.getByTestId('tab-t').parentElement?.className).toContain('vgd-off');
  });
});

describe('the grid', () => {
  beforeEach(() => {
    localStorage.clear();
  });

  it('is what nodes snap to until it is switched off, in all flows of this browser', () => {
    const first = showEditor(FLOW);
    const x = () => first.doc.getSnapshot().byId.get('a')?.['x'];
    key('a', { ctrlKey: true });
    key('ArrowRight');
    expect(x()).toBe(110);
    act(() => {
      first.run('snap');
    });
    key('ArrowRight');
    expect(x()).toBe(115);
    cleanup();
    const second = showEditor(FLOW);
    fireEvent.contextMenu(document.querySelector('.react-flow__pane') ?? editor());
    fireEvent.click(screen.getByTestId('menu-for-view'));
    expect(screen.getByTestId('menu-snap').getAttribute('aria-checked')).toBe('false');
    expect(screen.getByTestId('menu-guides').getAttribute('aria-checked')).toBe('true');
    act(() => {
      second.run('snap');
    });
  });
});

describe('the toolbar', () => {
  it('is one stop of the Tab key; arrow keys go through its buttons', async () => {
    const { run } = showEditor(FLOW);
    const toolbar = screen.getByRole('toolbar', { name: 'Flow' });
    const stops = () => [...toolbar.querySelectorAll('button[tabindex="0"]')];
    const first = screen.getByTestId('tool-palette');
    expect(stops()).toEqual([first]);
    first.focus();
    fireEvent.keyDown(first, { key: 'ArrowRight' });
    expect(document.activeElement).toBe(screen.getByTestId('tool-run'));
    fireEvent.keyDown(screen.getByTestId('tool-run'), { key: 'End' });
    fireEvent.keyDown(document.activeElement ?? first, { key: 'ArrowRight' });
    expect(document.activeElement).toBe(first);

    // a button that is disabled while it is the stop hands it on
    key('a', { ctrlKey: true });
    act(() => {
      run('delete');
    });
    screen.getByTestId('tool-undo').focus();
    act(() => {
      run('undo');
    });
    await waitFor(() => {
      expect(stops()).toEqual([first]);
    });
  });
});

describe('the palette', () => {
  it('marks the wire that would take what is dragged from it', () => {
    showEditor();
    const wire = document.querySelector('.react-flow__edge');
    if (!wire) throw new Error('no wire');
    vi.spyOn(document, 'elementsFromPoint').mockReturnValue([wire]);
    const stage = screen.getByTestId('stage');
    const data = new Map<string, string>();
    const dataTransfer = {
      files: [],
      setData: (type: string, value: string) => data.set(type, value),
      getData: (type: string) => data.get(type),
      get types() {
        return [...data.keys()];
      }
    };
    const over = (type: string): boolean => {
      data.clear();
      fireEvent.dragStart(screen.getByTestId(`palette-${type}`), { dataTransfer });
      fireEvent.dragOver(stage, { dataTransfer });
      return wire.hasAttribute('data-splice');
    };
    expect(over('debug')).toBe(false);
    expect(over('switch')).toBe(true);
    fireEvent.dragLeave(stage, { dataTransfer });
    expect(wire.hasAttribute('data-splice')).toBe(false);
    vi.restoreAllMocks();
  });
});
