import { describe, expect, it } from 'vitest';
import { checkEntries } from '../../../labextension/src/model/parse.js';
import { outlineOf, rowsOf } from '../../../labextension/src/model/outline.js';
import { causesOf } from '../../../labextension/src/model/problems.js';
import { PALETTE } from '../samples.js';

const FLOW = checkEntries([
  { id: 't', type: 'tab', label: 'Main' },
  { id: 'off', type: 'tab', label: 'Later', disabled: true },
  { id: 's', type: 'subflow', name: 'Cleaning' },
  { id: 'g', type: 'group', z: 't', name: 'Machines', nodes: ['a'] },
  { id: 'a', type: 'inject', z: 't', g: 'g', name: 'Start', x: 1, y: 1, wires: [] },
  { id: 'b', type: 'debug', z: 'off', name: '', x: 1, y: 1, wires: [] },
  { id: 'c', type: 'debug', z: 's', name: 'Inner', x: 1, y: 1, wires: [] },
  { id: 'broker', type: 'mqtt-broker', broker: 'plant', port: '1883' }
]);

const tree = outlineOf(FLOW, PALETTE);
const lines = (search = '', folded: string[] = []): string[] =>
  rowsOf(tree, new Set(folded), search).map(
    ({ branch, level }) => '  '.repeat(level - 1) + branch.label
  );

describe('the outline', () => {
  it('shows tabs, groups, nodes, subflows and config nodes as a tree', () => {
    expect(lines()).toEqual([
      'Main',
      '  Machines',
      '    Start',
      'Later',
      '  debug',
      'Subflows',
      '  Cleaning',
      '    Inner',
      'Config nodes',
      '  plant:1883'
    ]);
  });

  it('leaves out what is folded', () => {
    expect(lines('', ['g', ':subflows'])).toEqual([
      'Main',
      '  Machines',
      'Later',
      '  debug',
      'Subflows',
      'Config nodes',
      '  plant:1883'
    ]);
  });

  it('finds names, types and ids, and shows the way there, folded or not', () => {
    expect(lines('START inject', ['g'])).toEqual(['Main', '  Machines', '    Start']);
    expect(lines('mqtt')).toEqual(['Config nodes', '  plant:1883']);
  });

  it('marks all that a disabled tab holds', () => {
    const disabled = rowsOf(tree, new Set()).filter(({ branch }) => branch.disabled);
    expect(disabled.map(({ branch }) => branch.id)).toEqual(['off', 'b']);
  });
});

describe('problems count by cause', () => {
  const note = (node: string, finding: string, code = 'config') => ({
    severity: 'error' as const,
    node,
    field: 'type',
    text: `node "${node}": ${finding}`,
    finding,
    code
  });

  it('a package that several nodes miss is one', () => {
    const causes = causesOf([
      note('a', 'unknown node type "alien"', 'unknown-type'),
      note('b', 'unknown node type "alien"', 'unknown-type')
    ]);
    expect(causes.map(({ places }) => places.map(({ node }) => node))).toEqual([['a', 'b']]);
  });

  it('the same mistake in two nodes is two, told twice it is one; errors come first', () => {
    const late = { ...note('c', 'no source'), severity: 'warning' as const };
    const causes = causesOf([
      late,
      note('a', 'no number'),
      note('a', 'no number'),
      note('b', 'no number')
    ]);
    expect(causes.map(({ places }) => places[0]?.node)).toEqual(['a', 'b', 'c']);
  });
});
