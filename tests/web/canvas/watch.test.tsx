import { act, fireEvent, render, screen, waitFor } from '@testing-library/react';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { FlowEditor, type CommandRunner } from '../../../labextension/src/canvas/FlowEditor.js';
import type { Host } from '../../../labextension/src/canvas/host.js';
import { readMessage } from '../../../labextension/src/canvas/watch/readMessage.js';
import { parseDebugger, parseReplayState } from '../../../labextension/src/model/debugger.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import { parseFrame } from '../../../labextension/src/model/frames.js';
import { Live } from '../../../labextension/src/model/live.js';
import { testsOf, testText } from '../../../labextension/src/model/pins.js';
import { askedHost, type Answers } from '../askedHost.js';
import { ENTRIES, PALETTE } from '../samples.js';

let doc: FlowDoc;
let live: Live;
let host: Host;
let runner: CommandRunner | null = null;

const HELD = {
  paused: true,
  waiting: 1,
  breakpoints: [
    {
      node: 'b',
      source: '',
      port: 0,
      condition: '',
      language: 'python',
      pause_all: true,
      set: true
    }
  ],
  held: [{ id: 7, node: 'b', source: '', port: 0, msg: { payload: 1 }, ref: 3 }]
};

function show(answers: Answers = {}): void {
  doc = new FlowDoc();
  doc.load(JSON.stringify(ENTRIES));
  live = new Live(callback => {
    callback();
  });
  host = askedHost(answers);
  render(
    <FlowEditor
      store={doc}
      live={live}
      palette={PALETTE}
      host={host}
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
const select = (id: string): void => {
  fireEvent.contextMenu(screen.getByTestId(`node-${id}`));
};

describe('breakpoints', () => {
  beforeEach(() => {
    show({
      'debug.set': () => HELD,
      'debug.resume': () => ({ ...HELD, paused: false, held: [] }),
      'debug.edit': () => HELD,
      'value.text': () => '{}'
    });
  });

  it('are set by the menu of a node and marked on it', async () => {
    select('b');
    fireEvent.click(screen.getByTestId('menu-for-run'));
    fireEvent.click(screen.getByTestId('menu-toggle-breakpoint'));
    expect(host.ask).toHaveBeenCalledWith('debug.set', { node: 'b', source: '', port: 0 });
    expect((await screen.findByTestId('breakpoint-b')).dataset['held']).toBe('true');
    expect(screen.getByTestId('paused-banner').textContent).toContain('1 message paused');
  });

  it('hold a message that is shown, and that goes on by a key', async () => {
    act(() => {
      live.setDebugger(parseDebugger(HELD));
    });
    run('breakpoints');
    expect(screen.getByTestId('held-7').textContent).toContain('payload: 1');
    fireEvent.keyDown(screen.getByTestId('flow-editor'), { key: 'F8' });
    expect(host.ask).toHaveBeenCalledWith('debug.resume', {});
    await waitFor(() => {
      expect(screen.queryByTestId('held-7')).toBeNull();
    });
  });

  it('say at its field why a condition is refused', async () => {
    act(() => {
      live.setDebugger(parseDebugger(HELD));
    });
    run('breakpoints');
    vi.mocked(host.ask).mockRejectedValueOnce(new Error('names payload'));
    const condition = screen.getByTestId('breakpoint-condition');
    fireEvent.change(condition, { target: { value: 'payload > 3' } });
    fireEvent.keyDown(condition, { key: 'Enter' });
    expect((await screen.findByRole('alert')).textContent).toBe('names payload');
    fireEvent.blur(condition);
    expect(host.ask).toHaveBeenCalledOnce();
  });

  it('let a held message be changed, and left as it was', async () => {
    act(() => {
      live.setDebugger(parseDebugger(HELD));
    });
    run('breakpoints');
    const edit = async (text: string): Promise<HTMLElement> => {
      fireEvent.click(screen.getByTestId('held-edit'));
      const field = await screen.findByTestId('held-text');
      fireEvent.change(field, { target: { value: text } });
      return field;
    };
    await edit('{"payload": 2}');
    fireEvent.click(screen.getByText('Cancel'));
    expect(screen.queryByTestId('held-text')).toBeNull();
    fireEvent.keyDown(await edit('{"payload": 3}'), { key: 'Escape' });
    expect(screen.queryByTestId('held-text')).toBeNull();
    fireEvent.keyDown(await edit('[2]'), { key: 'Enter', ctrlKey: true });
    expect(screen.getByText(/^Enter a JSON object/)).toBeTruthy();
    const field = screen.getByTestId('held-text');
    fireEvent.change(field, { target: { value: '{"payload": 2}' } });
    fireEvent.keyDown(field, { key: 'Enter', ctrlKey: true });
    expect(host.ask).toHaveBeenCalledWith('debug.edit', { held: 7, msg: { payload: 2 } });
  });

  it('on a wire are not marked on the node that it leads to', () => {
    act(() => {
      const wire = { ...HELD.breakpoints[0], source: 'a' };
      live.setDebugger(parseDebugger({ ...HELD, breakpoints: [wire], held: [] }));
    });
    expect(live.debugger().breakpoints[0]?.source).toBe('a');
    expect(screen.queryByTestId('breakpoint-b')).toBeNull();
  });
});

describe('parts of a flow', () => {
  it('run from a node with a message of a type', () => {
    show();
    select('b');
    fireEvent.click(screen.getByTestId('menu-for-run'));
    fireEvent.click(screen.getByTestId('menu-run-from'));
    fireEvent.click(screen.getByTestId('give-as-number'));
    const text = screen.getByTestId('give-text');
    fireEvent.change(text, { target: { value: 'seven' } });
    expect(screen.getByTestId<HTMLButtonElement>('give-send').disabled).toBe(true);
    fireEvent.change(text, { target: { value: '7' } });
    fireEvent.keyDown(text, { key: 'Enter', ctrlKey: true });
    expect(host.runPart).toHaveBeenCalledWith('b', 'from', { payload: 7 });
    expect(screen.queryByTestId('give-message')).toBeNull();
  });

  it('are injected with what the node would send, to be changed', () => {
    show();
    act(() => {
      doc.change(writer => {
        writer.update('a', { payloadType: 'num', payload: '5' });
      });
    });
    select('a');
    run('inject');
    const text = screen.getByTestId<HTMLTextAreaElement>('give-text');
    expect(text.value).toBe('5');
    expect(screen.getByTestId('give-as-number').getAttribute('aria-checked')).toBe('true');
  });

  it('reads what a person types, and says what is wrong', () => {
    expect(readMessage('text', ' a ')).toEqual({ payload: ' a ' });
    expect(readMessage('boolean', 'true')).toEqual({ payload: true });
    expect(readMessage('boolean', 'yes')).toBe('Enter true or false.');
    expect(readMessage('JSON', '[1]')).toEqual({ payload: [1] });
    expect(readMessage('message', '')).toEqual({});
    expect(readMessage('message', '[1]')).toMatch('Enter a JSON object');
    expect(readMessage('JSON', '{')).toMatch('JSON');
  });
});

describe('a node that is looked at', () => {
  const PIN = { format: 2, messages: 1, json: '[[{"payload":5}]]' };

  it('shows its messages, and pins the last one to its output', async () => {
    const messages = [{ ref: 'r', number: 1, time: 1, kind: 'message', preview: { payload: 5 } }];
    const outputs = [{ port: 0, sender: '', count: 1, messages }];
    show({
      'data.node': () => ({ inputs: [], outputs, errors: [], error_count: 0, note: '' }),
      'peek.pin': () => PIN
    });
    select('a');
    run('peek');
    fireEvent.click(await screen.findByTestId('pin-output'));
    expect(await screen.findByTestId('pinned-a')).toBeTruthy();
    expect(host.ask).toHaveBeenCalledWith('peek.pin', { node: 'a', used_bytes: 0 });
    expect(screen.getByTestId('pinned-output').textContent).toContain('1 saved message instead');
    fireEvent.click(screen.getByTestId('unpin-output'));
    expect(doc.getSnapshot().byId.get('a')?.['vgd']).toBeUndefined();
    run('pin-output');
    await waitFor(() => {
      expect(doc.getSnapshot().byId.get('a')?.['vgd']).toEqual({ pin: PIN });
    });
  });

  it('offers a run when its output was not recorded, and shows why a pin is refused', async () => {
    show({
      'data.node': () => null,
      'peek.pin': () => null,
      'pin.run': () => {
        throw new Error('The output is too large to pin.');
      }
    });
    select('a');
    run('pin-output');
    fireEvent.click(await screen.findByTestId('notice-offer'));
    expect(await screen.findByText('The output is too large to pin.')).toBeTruthy();
    expect(screen.queryByTestId('pinned-a')).toBeNull();
  });

  it('says so when an old pin has only the first rows of a table', () => {
    show({});
    const payload = { type: 'DataFrame', columns: ['n'], data: [[1]], rows: 400 };
    act(() => {
      doc.change(writer => {
        writer.update('a', { vgd: { pin: [[{ payload }]] } });
      });
    });
    expect(screen.getByTestId('pinned-a').title).toContain('is missing rows');
  });
});

describe('a chart', () => {
  const tell = (frame: object): void => {
    const parsed = parseFrame({ nodes: {}, problems: [], where: 'kernel', ...frame });
    act(() => {
      if (parsed) live.take(parsed);
    });
  };
  const draw = (node: string): void => {
    tell({ kind: 'live', events: [{ kind: 'display', node, bundle: { 'text/plain': 'bars' } }] });
  };

  it('is marked as out of date from a new run until it is drawn again', async () => {
    show({});
    tell({ kind: 'state', running: true });
    draw('b');
    tell({ kind: 'state', running: false });
    await screen.findByText('bars');
    expect(screen.queryByTestId('stale-b')).toBeNull();
    tell({ kind: 'state', running: true });
    expect((await screen.findByTestId('stale-b')).textContent).toContain('previous run');
    draw('b');
    await waitFor(() => {
      expect(screen.queryByTestId('stale-b')).toBeNull();
    });
  });

  it('is marked when a node before it fails, but not for one after it', async () => {
    show({});
    const fail = (node: string): void => {
      tell({ kind: 'live', events: [{ kind: 'log', level: 'error', node, text: 'no table' }] });
    };
    draw('a');
    draw('b');
    fail('b');
    expect((await screen.findByTestId('stale-b')).textContent).toContain('failed');
    expect(screen.queryByTestId('stale-a')).toBeNull();
    draw('b');
    fail('a');
    await screen.findByTestId('stale-a');
    expect(screen.getByTestId('stale-b').textContent).toContain('failed');
  });
});

describe('a recording', () => {
  it('is gone through by keys, and the canvas shows each step', async () => {
    const at = (step: number) => ({
      step,
      time: step,
      received: { a: 1, b: step - 1 },
      last: { a: 1 },
      context: [{ scope: 'global', key: 'n', value: step }],
      delivery: { node: 'b', source: 'a', port: 0, msg: { payload: step }, ref: 1 }
    });
    show({
      'record.state': () => ({ running: false, steps: 3, seconds: 1, lost: 0 }),
      'record.steps': () => [1, 2, 3].map(step => ({ step, time: 0, node: 'b', source: 'a' })),
      'record.at': ({ step }) => at(Number(step))
    });
    run('recording');
    fireEvent.click(await screen.findByTestId('step-2'));
    await waitFor(() => {
      expect(screen.getByTestId('replayed-b').dataset['here']).toBe('true');
    });
    expect(screen.getByTestId('record-moment').textContent).toContain('global · n: 2');
    fireEvent.keyDown(screen.getByTestId('record-slider'), { key: 'ArrowRight' });
    await waitFor(() => {
      expect(screen.getByTestId('record-step').textContent).toBe('3 / 3');
    });
    run('record-back');
    await waitFor(() => {
      expect(screen.getByTestId('record-step').textContent).toBe('2 / 3');
    });
    run('recording');
    expect(screen.queryByTestId('replayed-b')).toBeNull();
  });

  it('that is damaged is read as an empty moment', () => {
    expect(parseReplayState(null)).toBeNull();
    expect(parseReplayState({ step: 'x', context: 5 })).toMatchObject({ step: 0, context: [] });
  });
});

describe('test cases', () => {
  it('are written, played with their differences, and deleted', async () => {
    show({
      'tests.run': () => [
        { name: 'it works', passed: false, failures: ['saw 1, expected 2'], arrived: { b: [1] } }
      ]
    });
    run('tests');
    fireEvent.click(screen.getByTestId('tool-tests-add'));
    const text = screen.getByTestId('test-text');
    fireEvent.change(text, { target: { value: '{"given": []}' } });
    expect(screen.getByTestId<HTMLButtonElement>('test-save').disabled).toBe(true);
    fireEvent.change(text, { target: { value: '{"name": "it works"}' } });
    fireEvent.click(screen.getByTestId('test-save'));
    expect(testsOf(doc.getSnapshot().entries).map(test => test.name)).toEqual(['it works']);
    run('tests');
    run('run-tests');
    expect(await screen.findByText('saw 1, expected 2')).toBeTruthy();
    run('debug');
    run('tests'); // how they went is still there
    expect(screen.getByTestId('tests-verdict').textContent).toBe('0 passed, 1 failed');
    fireEvent.click(screen.getByTestId('test-delete'));
    expect(doc.getSnapshot().byId.get('t')?.['vgd']).toBeUndefined();
  });
});

it('a test case reads in its order, whatever the order of its keys', () => {
  const raw = {
    expect: [{ messages: [{ payload: 2 }], node: 'b' }],
    within_s: 1,
    given: [{ msg: { topic: '', payload: 1 }, node: 'a' }],
    name: 'doubles'
  };
  expect(testText(raw).replaceAll(/\s+/g, '')).toBe(
    '{"name":"doubles","given":[{"node":"a","msg":{"payload":1,"topic":""}}],' +
      '"expect":[{"node":"b","messages":[{"payload":2}]}],"within_s":1}'
  );
});

describe('contexts', () => {
  it('are shown while the flow runs, changed and deleted', async () => {
    const answer = { values: { n: 1 }, size: 1, ref: 4 };
    show({
      'context.list': () => ({ stores: [{ name: 'memory', scopes: { t: 1, global: 0 } }] }),
      'context.read': ({ scope }) => (scope === 't' ? answer : { values: {}, size: 0, ref: 5 }),
      'context.set': () => ({ ...answer, values: { n: 2 } }),
      'context.delete': () => ({ ...answer, values: {} }),
      'value.text': () => '1'
    });
    run('contexts');
    expect(screen.queryByTestId('context-panel')).toBeNull();
    act(() => {
      live.take({ ...live.state(), running: true });
    });
    fireEvent.click(await screen.findByTestId('context-edit'));
    fireEvent.change(await screen.findByTestId('context-text'), { target: { value: '2' } });
    fireEvent.click(screen.getByTestId('context-save'));
    const set = { scope: 't', store: 'memory', path: 'n', value: 2 };
    expect(host.ask).toHaveBeenCalledWith('context.set', set);
    fireEvent.click(await screen.findByTestId('context-delete'));
    await waitFor(() => {
      expect(screen.queryByTestId('context-n')).toBeNull();
    });
  });
});
