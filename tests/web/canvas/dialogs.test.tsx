import { act, fireEvent, render, screen, waitFor } from '@testing-library/react';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { FlowEditor, type CommandRunner } from '../../../labextension/src/canvas/FlowEditor.js';
import type { Host } from '../../../labextension/src/canvas/host.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import { Live } from '../../../labextension/src/model/live.js';
import { parsePalette } from '../../../labextension/src/model/palette.js';
import { ranked } from '../../../labextension/src/model/ranking.js';
import { fakeHost } from '../fakeHost.js';
import { ENTRIES, PALETTE, PALETTE_JSON } from '../samples.js';

const WITH_CONFIG = parsePalette([
  ...PALETTE_JSON,
  {
    type: 'sandbox',
    config: true,
    inputs: 0,
    schema: { properties: { name: { type: 'string' } } }
  },
  {
    type: 'broker',
    category: 'network',
    config: true,
    schema: { properties: { name: { type: 'string' } } }
  }
]);

let doc: FlowDoc;
let runner: CommandRunner | null = null;

function show(entries: readonly unknown[] = ENTRIES, host: Partial<Host> = {}): void {
  doc = new FlowDoc();
  doc.load(JSON.stringify(entries));
  render(
    <FlowEditor
      store={doc}
      live={
        new Live(callback => {
          callback();
        })
      }
      palette={WITH_CONFIG}
      host={fakeHost({ title: 'sample', ...host })}
      dark={false}
      onCommands={commands => {
        runner = commands;
      }}
    />
  );
}

const run = (id: string): void => {
  act(() => runner?.run(id));
};
const type = (id: string, value: string) =>
  fireEvent.change(screen.getByTestId(id), { target: { value } });
const click = (id: string) => fireEvent.click(screen.getByTestId(id));
const ids = () => doc.getSnapshot().entries.map(entry => entry.id);
const text = (id: string) => screen.getByTestId(id).textContent;

beforeEach(() => {
  localStorage.clear();
});

describe('the import dialog', () => {
  it('says what a text is instead of a flow, and imports nothing', async () => {
    show();
    run('import-flow');
    type('import-text', 'hello');
    await waitFor(() => {
      expect(text('import-problem')).toContain('This is not a flow');
    });
    expect(screen.getByTestId<HTMLButtonElement>('import-done').disabled).toBe(true);
    fireEvent.keyDown(screen.getByTestId('import'), { key: 'Escape' });
    expect(screen.queryByTestId('import')).toBeNull();
    expect(ids()).toEqual(['t', 'a', 'b']);
  });

  it('shows what comes and what is there already, and takes it as chosen', async () => {
    show();
    run('import-flow');
    const coming = [
      { id: 'a', type: 'inject', z: 'x', name: 'other', x: 1, y: 1, wires: [['n']] },
      { id: 'n', type: 's7 in', z: 'x', x: 2, y: 1, wires: [] }
    ];
    type('import-text', JSON.stringify(coming));
    await waitFor(() => {
      expect(text('import-summary')).toContain('2 nodes');
    });
    expect(text('import-summary')).toContain('node-red-contrib-s7');
    expect(text('import-clashes')).toContain('conflicts with “Alpha”');
    type('import-choice-a', 'replace');
    await act(async () => {
      click('import-done');
      await Promise.resolve();
    });
    expect(ids()).toEqual(['t', 'a', 'b', 'n']);
    expect(doc.getSnapshot().byId.get('a')).toMatchObject({
      name: 'other',
      z: 't',
      wires: [['n']]
    });
    act(() => {
      doc.undo();
    });
    expect(doc.getSnapshot().byId.get('a')).toMatchObject({ name: 'Alpha' });
  });

  it('imports nothing while the policy for imports is unknown', async () => {
    show(ENTRIES, { ask: () => Promise.reject(new Error('the kernel is dead')) });
    run('import-flow');
    type('import-text', '[{"id": "c", "type": "broker"}]');
    await waitFor(() => {
      expect(text('reach')).toContain('the kernel is dead');
    });
    await act(async () => {
      click('import-done');
      await Promise.resolve();
    });
    expect(doc.getSnapshot().byId.has('c')).toBe(false);
  });

  it('hands secrets to the kernel or server; the flow holds only that they are set', async () => {
    const ask = vi.fn(() => Promise.resolve(null));
    show(ENTRIES, { ask });
    run('import-flow');
    type('import-text', '[{"id": "c", "type": "broker", "credentials": {"password": "hunter2"}}]');
    await waitFor(() => {
      expect(text('import-summary')).toContain('with secrets');
    });
    await act(async () => {
      click('import-done');
      await Promise.resolve();
    });
    expect(ask).toHaveBeenCalledWith('editor.secrets.set', {
      node: 'c',
      type: 'broker',
      values: { password: 'hunter2' }
    });
    expect(doc.getSnapshot().byId.get('c')).toEqual({
      id: 'c',
      type: 'broker',
      vgd: { secrets: ['password'] }
    });
  });

  it('opens with a file that is dropped on the canvas', async () => {
    show();
    const file = new File(['no flow'], 'a.json');
    Object.assign(file, { text: () => Promise.resolve('no flow') });
    fireEvent.drop(screen.getByTestId('stage'), {
      dataTransfer: { files: [file], types: ['Files'] }
    });
    await waitFor(() => {
      expect(screen.getByTestId<HTMLTextAreaElement>('import-text').value).toBe('no flow');
    });
  });
});

describe('the export dialog', () => {
  const exported = () => screen.getByTestId<HTMLTextAreaElement>('export-text').value;

  it('gives JSON, compact or pretty, and a snippet that can be imported', async () => {
    show();
    run('export-flow');
    await waitFor(() => {
      expect(JSON.parse(exported())).toEqual(ENTRIES);
    });
    type('export-format', 'compact');
    await waitFor(() => {
      expect(exported()).toBe(JSON.stringify(ENTRIES));
    });
    type('export-format', 'snippet');
    await waitFor(() => {
      expect(exported()).toMatch(/^vgd1:/);
    });
    const snippet = exported();
    click('export-close');
    run('import-flow');
    type('import-text', snippet);
    await waitFor(() => {
      expect(text('import-summary')).toContain('1 tab, 2 nodes');
    });
  });

  it('asks the kernel or server for a script and a picture, and says when nobody answers', async () => {
    const ask = vi.fn((question: string) =>
      question === 'editor.script' ? Promise.resolve('flow = …') : Promise.reject(new Error('gone'))
    );
    show(ENTRIES, { ask });
    run('export-flow');
    type('export-format', 'python');
    await waitFor(() => {
      expect(exported()).toBe('flow = …');
    });
    expect(ask).toHaveBeenCalledWith('editor.script', { flow: ENTRIES, name: 'sample' });
    type('export-format', 'svg');
    await waitFor(() => {
      expect(text('export-problem')).toBe('Export failed: gone');
    });
  });
});

describe('find and replace', () => {
  it('finds on all tabs, replaces one or all, and jumps to a place', () => {
    show([
      ...ENTRIES,
      { id: 't2', type: 'tab', label: 'Two' },
      { id: 'c', type: 'inject', z: 't2', name: 'Alpha too', x: 1, y: 1, wires: [] }
    ]);
    run('find');
    type('find-text', 'alpha');
    expect(text('find-count')).toBe('2 found');
    click('find-matchCase');
    expect(text('find-count')).toBe('0 found');
    click('find-matchCase');
    type('find-replacement', 'Gamma');
    click('replace-c-name-0');
    expect(doc.getSnapshot().byId.get('c')?.['name']).toBe('Gamma too');
    expect(doc.getSnapshot().byId.get('a')?.['name']).toBe('Alpha');
    click('replace-all');
    expect(doc.getSnapshot().byId.get('a')?.['name']).toBe('Gamma');
    type('find-text', 'Gamma too');
    click('found-c');
    expect(screen.getByTestId('node-c')).toBeTruthy();
  });

  it('says what is wrong with a regular expression', () => {
    show();
    run('find');
    click('find-regex');
    type('find-text', '(');
    expect(text('find-count')).toMatch(/^Invalid regular expression/);
  });
});

describe('the panel of config nodes', () => {
  const FLOW = [
    ...ENTRIES,
    { id: 'c1', type: 'broker', name: 'used' },
    { id: 'c2', type: 'broker', broker: 'host', port: '1' },
    { id: 'u', type: 'debug', z: 't', broker: 'c1', x: 1, y: 1, wires: [] }
  ];

  it('says who uses each and opens them', () => {
    show(FLOW);
    run('config');
    expect(text('config-c2')).toContain('host:1');
    expect(text('config-users-c1')).toBe('1 user');
    expect(screen.getByTestId<HTMLButtonElement>('config-delete-c1').disabled).toBe(true);
    click('config-c1');
    expect(screen.getByTestId('node-form')).toBeTruthy();
  });

  it('deletes those that nobody uses', () => {
    show(FLOW);
    run('config');
    click('configs-delete-unused');
    expect(ids()).toEqual(['t', 'a', 'b', 'c1', 'u']);
  });
});

describe('the palette', () => {
  it('ranks the name before tags before the help', () => {
    const order = (search: string) => ranked(PALETTE, search).map(({ type }) => type);
    expect(order('if')).toEqual(['switch']);
    expect(order('messages')).toEqual(['debug', 'switch']);
    expect(order('d')[0]).toBe('debug');
    expect(order('starts flow')).toEqual(['inject']);
    expect(order('nothing')).toEqual([]);
  });

  it('adds the best by Enter, and keeps what was used and what has a star', () => {
    show();
    type('palette-search', 'swi');
    fireEvent.keyDown(screen.getByTestId('palette-search'), { key: 'Enter' });
    expect(doc.getSnapshot().entries.at(-1)?.type).toBe('switch');
    type('palette-search', '');
    expect(screen.getByTestId('palette-recently used-switch')).toBeTruthy();
    click('star-debug');
    expect(screen.getByTestId('palette-favorites-debug')).toBeTruthy();
    expect(JSON.parse(localStorage.getItem('vgd.favourites') ?? '')).toEqual(['debug']);
    click('star-favorites-debug');
    expect(screen.queryByTestId('palette-favorites-debug')).toBeNull();
  });

  it('shows and keeps the favorite that another browser tab has stored', () => {
    show();
    localStorage.setItem('vgd.favourites', '["switch"]');
    fireEvent(window, new StorageEvent('storage', { key: 'vgd.favourites' }));
    expect(screen.getByTestId('palette-favorites-switch')).toBeTruthy();
    click('star-debug');
    expect(localStorage.getItem('vgd.favourites')).toBe('["switch","debug"]');
  });

  it('folds a category and remembers it, with the number of its types', () => {
    show();
    expect(text('category-common')).toBe('common2');
    click('category-common');
    expect(screen.queryByTestId('palette-inject')).toBeNull();
    expect(localStorage.getItem('vgd.palette-closed')).toBe('["common"]');
  });

  it('adds one sandbox as a config node, and opens its form', () => {
    show();
    type('palette-search', 'sandbox');
    fireEvent.keyDown(screen.getByTestId('palette-search'), { key: 'Enter' });
    fireEvent.keyDown(screen.getByTestId('palette-search'), { key: 'Enter' });
    const added = doc.getSnapshot().entries.filter(entry => entry.type === 'sandbox');
    expect(added.map(entry => 'x' in entry)).toEqual([false]);
    expect(screen.getByTestId('node-form')).toBeTruthy();
  });

  it('says the ports of a type', () => {
    show();
    expect(screen.getByTestId('palette-switch').title).toContain('1 input, 1 output');
  });
});

describe('a scheduled flow', () => {
  const schedule = vi.fn(() => Promise.resolve(false));

  it('is scheduled by the form of the canvas where there is no other', async () => {
    const ask = vi.fn((_: string, { cron }: { cron?: unknown } = {}) =>
      cron === 'soon'
        ? Promise.reject(new Error('the cron text "soon" cannot be read'))
        : Promise.resolve({ next_run: Date.parse('2026-12-24T06:00') / 1000 })
    );
    show(ENTRIES, { schedule, ask });
    run('schedule');
    await screen.findByTestId('schedule-dialog');
    type('schedule.kind', 'cron');
    type('schedule.cron', 'soon');
    click('schedule-now');
    expect((await screen.findByRole('alert')).textContent).toContain('cannot be read');
    type('schedule.cron', '0 6 * * *');
    click('schedule-now');
    await screen.findByText(/The flow is scheduled. Next run: .*6:00/);
    const timezone = new Intl.DateTimeFormat().resolvedOptions().timeZone;
    expect(ask).toHaveBeenLastCalledWith('hosting.schedule', { cron: '0 6 * * *', timezone });
    // the notice can be rendered before the dialog closes
    await waitFor(() => {
      expect(screen.queryByTestId('schedule-dialog')).toBeNull();
    });
  });

  it('is scheduled at an interval', async () => {
    const ask = vi.fn(() => Promise.resolve({}));
    show(ENTRIES, { schedule, ask });
    run('schedule');
    await screen.findByTestId('schedule-dialog');
    type('schedule.kind', 'interval');
    type('schedule.every_s', '6');
    type('schedule.on_interrupt', 'fail');
    click('schedule-now');
    await screen.findByText('The flow is scheduled.');
    const trigger = { every_s: 21_600, timezone: expect.any(String) as string };
    expect(ask).toHaveBeenLastCalledWith('hosting.schedule', { ...trigger, on_interrupt: 'fail' });
  });

  it('is scheduled under the proposed name if it is untitled', async () => {
    const ask = vi.fn((question: string) =>
      Promise.resolve(question === 'hosting.job_name' ? 'visits' : {})
    );
    show(ENTRIES, { schedule, ask });
    run('schedule');
    await screen.findByDisplayValue('visits');
    click('schedule-now');
    await screen.findByText('The flow is scheduled.');
    expect(ask).toHaveBeenLastCalledWith(
      'hosting.schedule',
      expect.objectContaining({ name: 'visits' })
    );
  });

  it('says why it cannot be scheduled', async () => {
    show(ENTRIES, { schedule: () => Promise.reject(new Error('the flow has errors')) });
    run('schedule');
    await screen.findByText('the flow has errors');
  });
});
