import { fireEvent, screen } from '@testing-library/react';
import { describe, expect, it, vi } from 'vitest';
import type { Host } from '../../../../../labextension/src/canvas/host.js';
import { aggregatedBeforeJoin } from '../../../../../labextension/src/features/tables/model/aggregatedColumns.js';
import type { Entry } from '../../../../../labextension/src/model/entry.js';
import { parsePalette } from '../../../../../labextension/src/model/palette.js';
import { showEditor } from '../../../canvas/host.js';

const PORTS = { inputs: 1, outputs: 1, defaults: {} };
const PALETTE = parsePalette([
  ...['sql', 'read table', 'group rows', 'inject'].map(type => ({ type, ...PORTS })),
  {
    ...{ type: 'join tables', ...PORTS },
    schema: { properties: { right: { default: '', 'x-vgd': { widget: 'sender' } } } }
  }
]);

function node(id: string, type: string, ...targets: string[]): Entry {
  return { id, type, name: id, z: 't', x: 300, y: 100, wires: [targets] };
}

async function chooseSecond(label: string) {
  const ask = vi.fn<Host['ask']>().mockResolvedValue(['airports.csv']);
  const flow = [
    node('flights', 'sql', 'join'),
    node('join', 'join tables', 'later'),
    node('later', 'sql'),
    node('airlines', 'sql'),
    node('tick', 'inject')
  ];
  const { doc } = showEditor(flow, PALETTE, { ask });
  fireEvent.doubleClick(screen.getByTestId('node-join'));
  await screen.findByText('Read the file airports.csv');
  const list = screen.getByTestId<HTMLSelectElement>('field-right');
  const labels = [...list.options].map(({ text }) => text);
  fireEvent.change(list, { target: { value: labels.indexOf(label) } });
  expect(list.isConnected).toBe(true);
  fireEvent.click(screen.getByTestId('form-done'));
  const { byId } = doc.getSnapshot();
  return { labels, second: byId.get(byId.get('join')?.['right'] as string) };
}

describe('the second table of a join', () => {
  it('can be any other table that makes no loop, and is then wired', async () => {
    const { labels, second } = await chooseSecond('airlines');
    expect(labels).toEqual([
      '(choose)',
      'airlines',
      'Read the file airports.csv',
      'A message topic…'
    ]);
    expect(second).toMatchObject({ id: 'airlines', wires: [['join']] });
  });

  it('can be a file, which gets a reader', async () => {
    const { second } = await chooseSecond('Read the file airports.csv');
    expect(second).toMatchObject({ type: 'read table', path: 'airports.csv', wires: [['join']] });
  });
});

it.each([
  [
    [{ column: 'delay' }, { function: 'count', name: 'flights' }],
    ['delay_sum', 'flights']
  ],
  [[{ function: 'quantile', column: 'delay', fraction: 0.07 }], ['delay_p7']],
  [[{ function: 'sum', column: '' }], ['count']]
])('a chart after a join finds the aggregations %j', (summaries, names) => {
  const group = { ...node('group', 'group rows', 'join', 'direct'), summaries } as Entry;
  const flow = [group, node('join', 'join tables', 'joined')];
  const byId = new Map(flow.map(entry => [entry.id, entry]));
  expect(aggregatedBeforeJoin('joined', byId, PALETTE)).toEqual(names);
  expect(aggregatedBeforeJoin('direct', byId, PALETTE)).toEqual([]);
});
