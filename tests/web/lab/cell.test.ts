import { Signal } from '@lumino/signaling';
import { afterEach, describe, expect, it, vi } from 'vitest';
import {
  writeSource,
  type NotebookCell,
  type NotebookPanel
} from '../../../labextension/src/lab/cell/cellWriter.js';

interface Notebook {
  readonly panel: NotebookPanel;
  readonly sources: () => string[];
  readonly canvasOf: (cell: number) => Element;
}

function notebook(...sources: readonly string[]): Notebook {
  const node = document.createElement('div');
  const texts = [...sources];
  const widgets = sources.map((_, index): NotebookCell => {
    const cell = node.appendChild(document.createElement('div'));
    cell.append(document.createElement('canvas'));
    return {
      node: cell,
      readOnly: texts[index]?.startsWith('# locked') ?? false,
      model: {
        sharedModel: {
          getSource: () => texts[index] ?? '',
          updateSource: (start, end, value) => {
            const text = texts[index] ?? '';
            texts[index] = text.slice(0, start) + value + text.slice(end);
          }
        }
      }
    };
  });
  const save = vi.fn(() => Promise.resolve());
  const context = { model: {}, fileChanged: new Signal({}), save };
  const panel = { node, content: { widgets }, context };
  return {
    panel,
    sources: () => texts,
    canvasOf: cell => widgets[cell]?.node.firstElementChild ?? node
  };
}

const source = (before: string, after: string) => ({ before, after, file: '' });

afterEach(() => {
  vi.useRealTimers();
});

describe('a canvas writes into its notebook', () => {
  it('changes the cell around it, and saves the notebook', async () => {
    const { panel, sources, canvasOf } = notebook('a = 1', 'flow = 1\nflow', 'flow = 1\nflow');
    await writeSource(panel, canvasOf(2), source('flow = 1\nflow', 'flow = 12\nflow'));
    expect(sources()).toEqual(['a = 1', 'flow = 1\nflow', 'flow = 12\nflow']);
    expect(panel.context.save).toHaveBeenCalledOnce();
  });

  it.each([
    { autosaves: true, saves: 0 },
    { autosaves: false, saves: 1 }
  ])('saves a shared notebook only if its server does not: %j', async ({ autosaves, saves }) => {
    vi.useFakeTimers();
    const { panel, canvasOf } = notebook('flow');
    const fileChanged = new Signal<unknown, unknown>({});
    const context = { ...panel.context, model: { collaborative: true }, fileChanged };
    const written = writeSource({ ...panel, context }, canvasOf(0), source('flow', 'flow # 2'));
    if (autosaves) fileChanged.emit({});
    await vi.runAllTimersAsync();
    await written;
    expect(context.save).toHaveBeenCalledTimes(saves);
  });

  it('changes the cell that built the flow when another one shows it again', async () => {
    const { panel, sources, canvasOf } = notebook('build()', 'build()', 'flow');
    await writeSource(panel, canvasOf(2), source('build()', 'build(); more()'));
    expect(sources()).toEqual(['build()', 'build(); more()', 'flow']);
  });

  it('changes nothing when the cell is another one since it ran, or may not be changed', async () => {
    const { panel, sources, canvasOf } = notebook('flow # new', '# locked');
    const write = (before: string): Promise<void> =>
      writeSource(panel, canvasOf(0), source(before, 'x'));
    await expect(write('flow')).rejects.toThrow(
      'The cell has changed since it was last run. Run it first.'
    );
    await expect(write('# locked')).rejects.toThrow('read-only');
    expect(sources()).toEqual(['flow # new', '# locked']);
    expect(panel.context.save).not.toHaveBeenCalled();
  });

  it.each([
    ['aaa', 'aa'],
    ['aa', 'aaa'],
    ['', 'all'],
    ['abc', 'axc'],
    ['same', 'same']
  ])('turns %j into %j', async (before, after) => {
    const { panel, sources, canvasOf } = notebook(before);
    await writeSource(panel, canvasOf(0), source(before, after));
    expect(sources()).toEqual([after]);
  });
});
