import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../labextension/src/model/entry.js';
import { exportText, partOf } from '../../../labextension/src/model/exportFlow.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import {
  importEntries,
  previewOf,
  readFlowText,
  secretsOf,
  type Choice
} from '../../../labextension/src/model/importFlow.js';
import { parsePalette } from '../../../labextension/src/model/palette.js';
import { toSnippet } from '../../../labextension/src/model/snippet.js';
import foreign from '../fixtures/foreign.json';
import { PALETTE_JSON } from '../samples.js';

const PALETTE = parsePalette([
  ...PALETTE_JSON,
  { type: 'broker', category: 'network', config: true, credentials: { password: 'password' } }
]);

const FLOW: Entry[] = [
  { id: 't', type: 'tab', label: 'Main' },
  { id: 'a', type: 'inject', z: 't', x: 1, y: 1, broker: 'c', wires: [['b']] },
  { id: 'b', type: 'debug', z: 't', x: 2, y: 1, wires: [] },
  { id: 'c', type: 'broker', name: 'B' },
  { id: 's', type: 'subflow', name: 'Sub' },
  { id: 'in', type: 'debug', z: 's', x: 1, y: 1, wires: [] },
  { id: 'u', type: 'subflow:s', z: 't', x: 3, y: 1, wires: [] }
];

function take(
  entries: Entry[],
  choices: [string, Choice][] = [],
  into: Entry[] = FLOW,
  tab = ''
): FlowDoc {
  const doc = new FlowDoc();
  doc.load(JSON.stringify(into));
  const preview = previewOf(entries, doc.getSnapshot().byId, PALETTE);
  doc.change(writer => {
    importEntries(writer, preview, tab, new Map(choices));
  });
  return doc;
}

describe('what a person pastes', () => {
  it.each([
    ['', 'There is nothing to import yet.'],
    ['hello world', 'This is not a flow: it starts with “hello world”'],
    ['{"a": 1}', 'Got a JSON object'],
    ['[]', 'The flow is empty'],
    ['[{"id": "a"}]', 'has type = nothing'],
    ['vgd1:????', 'The snippet is incomplete or corrupted']
  ])('%j is refused with the reason', async (text, reason) => {
    await expect(readFlowText(text)).rejects.toThrow(reason);
  });

  it('is Node-RED JSON, the answer of its API, or a snippet', async () => {
    expect(await readFlowText(JSON.stringify(FLOW))).toEqual(FLOW);
    expect(await readFlowText(JSON.stringify({ flows: FLOW, rev: '1' }))).toEqual(FLOW);
    const snippet = await toSnippet(FLOW);
    expect(snippet).toMatch(/^vgd1:[\w-]+$/);
    expect(await readFlowText(` ${snippet.slice(0, 30)}\n${snippet.slice(30)}`)).toEqual(FLOW);
  });

  it('may come out of a chat, or out of a file without its brackets', async () => {
    const [tab, inject] = FLOW.map(entry => JSON.stringify(entry, null, 2));
    expect(await readFlowText(`Try this:\n\`\`\`json\n[${tab}]\n\`\`\`\n`)).toHaveLength(1);
    expect(await readFlowText(`${tab},\n${inject},\n`)).toEqual(FLOW.slice(0, 2));
  });

  it('is named when it is of another tool', async () => {
    for (const { seen, data } of foreign) {
      const reason = `This is not a flow: Got ${seen}; expected an array of node objects.`;
      await expect(readFlowText(JSON.stringify(data))).rejects.toThrow(reason);
    }
  });

  it('reads what Python wrote', async () => {
    const python = 'vgd1:i65WykxRslIqUdJRKqksSAUxE5OUdJRyEpNSc5SslIJLihIPz09Vqo0FAA';
    expect(await readFlowText(python)).toEqual([{ id: 't', type: 'tab', label: 'Straße' }]);
  });
});

describe('the preview of an import', () => {
  it('counts, names clashes, config nodes that are there, unknown types and secrets', () => {
    const doc = new FlowDoc();
    doc.load(JSON.stringify(FLOW));
    const coming: Entry[] = [
      { id: 'a', type: 'inject', z: 'x', x: 1, y: 1, wires: [] },
      { id: 'c2', type: 'broker', name: 'B' },
      { id: 'p', type: 's7 in', z: 'x', x: 1, y: 1, wires: [], credentials: { password: 'p' } }
    ];
    const preview = previewOf(coming, doc.getSnapshot().byId, PALETTE);
    expect(preview).toMatchObject({ tabs: 0, nodes: 2, configs: 1 });
    expect(preview.clashes.map(({ entry, old, kind }) => [entry.id, old.id, kind])).toEqual([
      ['a', 'a', 'id'],
      ['c2', 'c', 'same']
    ]);
    expect([...preview.unknown]).toEqual([['s7 in', 'node-red-contrib-s7']]);
    expect(preview.secrets.map(({ id }) => id)).toEqual(['p']);
  });
});

describe('an import', () => {
  it('copies what is there already, with every reference', () => {
    const doc = take(FLOW, [['c', 'copy']]);
    const { entries } = doc.getSnapshot();
    expect(entries).toHaveLength(FLOW.length * 2);
    const [tab, inject, debug, config, subflow, , use] = entries.slice(FLOW.length);
    expect(inject).toMatchObject({ z: tab?.id, broker: config?.id, wires: [[debug?.id]] });
    expect(use).toMatchObject({ type: `subflow:${subflow?.id}`, z: tab?.id });
    doc.undo();
    expect(doc.getSnapshot().entries).toEqual(FLOW);
  });

  it('shares a config node that says the same, unless a copy is wanted', () => {
    const coming: Entry[] = [
      { id: 'c2', type: 'broker', name: 'B' },
      { id: 'n', type: 'inject', z: 'x', x: 1, y: 1, broker: 'c2', wires: [] }
    ];
    const doc = take(coming, [], FLOW, 't');
    expect(doc.getSnapshot().byId.get('n')).toMatchObject({ broker: 'c', z: 't' });
    expect(doc.getSnapshot().byId.has('c2')).toBe(false);
  });

  it('puts an entry in the place of the old one, with nothing of it left', () => {
    const doc = take(
      [{ id: 'b', type: 'debug', z: 't', x: 9, y: 9, wires: [], name: 'new' }],
      [['b', 'replace']]
    );
    const old: Entry[] = [{ id: 'b', type: 'debug', z: 't', x: 2, y: 1, wires: [], odd: 1 }];
    expect(doc.getSnapshot().byId.get('b')).toMatchObject({ x: 9, name: 'new' });
    const again = take([{ id: 'b', type: 'debug' }], [['b', 'replace']], old);
    expect(again.getSnapshot().byId.get('b')).toEqual({ id: 'b', type: 'debug' });
  });

  it('lies below what is there already, and stays where there is room', () => {
    const coming = (x: number): Entry[] => [
      { id: 'n', type: 'debug', z: 'x', x, y: 1, wires: [] },
      { id: 'g', type: 'group', z: 'x', x: x - 20, y: -20, w: 200, h: 80, nodes: ['n'] }
    ];
    const below = take(coming(2), [], FLOW, 't').getSnapshot().byId;
    expect([below.get('n')?.['y'], below.get('g')?.['y']]).toEqual([81, 60]);
    expect(take(coming(500), [], FLOW, 't').getSnapshot().byId.get('n')).toMatchObject({ y: 1 });
    const instead: Entry = { id: 'b', type: 'debug', z: 't', x: 2, y: 1, wires: [] };
    const mixed = take([...coming(2), instead], [['b', 'replace']], FLOW, 't').getSnapshot().byId;
    expect(mixed.get('b')).toMatchObject({ y: 1 });
  });

  it('makes a tab for entries whose tab does not come along', () => {
    const doc = take([{ id: 'n', type: 'debug', z: 'gone', x: 1, y: 1, wires: [] }]);
    const made = doc.getSnapshot().entries.find(entry => entry['label'] === 'Imported');
    expect(doc.getSnapshot().byId.get('n')).toMatchObject({ z: made?.id });
  });

  it('finds the secrets that an entry brings', () => {
    const entry: Entry = { id: 'n', type: 'broker', credentials: { user: '', password: 'pw' } };
    expect(secretsOf(entry)).toEqual([['password', 'pw']]);
  });
});

describe('an export', () => {
  it('of a selection takes the config nodes and subflows along that it names', () => {
    const ids = (part: 'selection' | 'tab', selected: string[]) =>
      partOf(FLOW, part, new Set(selected), 't').map(({ id }) => id);
    expect(ids('selection', ['a'])).toEqual(['a', 'c']);
    expect(ids('selection', ['u'])).toEqual(['s', 'in', 'u']);
    expect(ids('tab', [])).toEqual(['t', 'a', 'b', 'c', 's', 'in', 'u']);
  });

  it('holds no credentials, compact or pretty', () => {
    const entry: Entry = { id: 'n', type: 'broker', credentials: { password: 'pw' } };
    expect(exportText([entry], false)).toBe('[{"id":"n","type":"broker"}]');
    expect(JSON.parse(exportText([entry], true))).toEqual([{ id: 'n', type: 'broker' }]);
    expect(exportText([entry], true)).toContain('\n');
  });
});
