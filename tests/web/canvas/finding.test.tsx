/** Finding one's way: the outline and the list of problems. */

import { act, fireEvent, screen, within } from '@testing-library/react';
import { describe, expect, it } from 'vitest';
import { parseFrame } from '../../../labextension/src/model/frames.js';
import { parsePalette } from '../../../labextension/src/model/palette.js';
import { ENTRIES, PALETTE_JSON } from '../samples.js';
import { showEditor, type Shown } from './host.js';

const PALETTE = parsePalette([
  ...PALETTE_JSON,
  {
    type: 'broker',
    category: 'config',
    config: true,
    help: '',
    defaults: { name: '' },
    schema: { properties: { name: { type: 'string', title: 'Name', default: '' } } }
  }
]);

const FLOW = [
  ...ENTRIES,
  { id: 't2', type: 'tab', label: 'Later', disabled: true },
  { id: 'c', type: 'debug', z: 't2', name: 'Gamma', x: 1, y: 1, wires: [] },
  { id: 'k', type: 'broker', name: 'Plant' }
];

const problem = (node: string, finding: string) => {
  const [seen, rest = ''] = finding.split('; expected ');
  const [expected, action] = rest.split('. ');
  const text = `node "${node}": ${finding}`;
  return { severity: 'error', node, field: 'f', text, seen, expected, action, code: 'config' };
};

function show(): Shown {
  const shown = showEditor(FLOW, PALETTE);
  act(() => {
    const problems = [
      problem('a', 'saw 1; expected 2. Change it.'),
      problem('c', 'no code; expected some. Write it.'),
      problem('k', 'no host; expected one. Type it.'),
      problem('k', 'no host; expected one. Type it.')
    ];
    const message = problems.map(({ text }) => text).join('\n');
    const frame = parseFrame({ kind: 'state', running: false, where: 'kernel', problems, message });
    if (frame) shown.live.take(frame);
  });
  return shown;
}

const row = (id: string): HTMLElement => screen.getByTestId(`outline-${id}`);
const active = (): string | null => {
  const id = screen.getByTestId('outline').getAttribute('aria-activedescendant');
  return id && (document.getElementById(id)?.dataset['testid'] ?? null);
};
const press = (...keys: string[]): void => {
  for (const key of keys) fireEvent.keyDown(screen.getByTestId('outline'), { key });
};

describe('the list of problems', () => {
  it('tells each cause once and leads to its node, on any tab, or to its form', () => {
    show();
    expect(screen.getByTestId('run-state').textContent).toBe('3 problemsNot started');
    fireEvent.click(screen.getByText('3 problems'));
    const list = screen.getByTestId('problems-panel');
    expect(
      within(list)
        .getAllByRole('listitem')
        .map(item => item.textContent)
    ).toEqual([
      'Alpha Flow 1 · fsaw 1Expected 2. Change it.',
      'Gamma Later · fno codeExpected some. Write it.',
      'Plant fno hostExpected one. Type it.'
    ]);
    fireEvent.click(screen.getByTestId('problem-of-c'));
    expect(screen.getByTestId('node-c').className).toContain('vgd-selected');
    fireEvent.click(screen.getByTestId('problem-of-k'));
    fireEvent.click(screen.getByTestId('form-cancel'));
    expect(screen.getByTestId('problems-panel')).toBeTruthy();
  });
});

describe('the outline', () => {
  it('goes by a click, opens forms by a double click and by Enter, and comes back', () => {
    const { run } = show();
    act(() => {
      run('outline');
    });
    fireEvent.click(row('c'));
    expect(screen.getByTestId('node-c').className).toContain('vgd-selected');
    expect(row('c').getAttribute('aria-selected')).toBe('true');
    expect([row('t2'), row('c')].map(item => item.dataset['disabled'])).toEqual(['true', 'true']);
    fireEvent.doubleClick(row('a'));
    fireEvent.click(screen.getByTestId('form-cancel'));
    press('End', 'Enter');
    expect(screen.getByTestId('sidebar').getAttribute('aria-label')).toBe('Edit broker');
  });

  it('is walked by keys as trees are, and stays folded', () => {
    const { run } = show();
    act(() => {
      run('outline');
    });
    press('Home');
    expect(active()).toBe('outline-t');
    press('ArrowRight', 'ArrowDown');
    expect(active()).toBe('outline-b');
    press('ArrowLeft', 'ArrowLeft');
    expect(row('t').getAttribute('aria-expanded')).toBe('false');
    expect(screen.queryByTestId('outline-a')).toBeNull();
    press('g'); // names that begin so
    expect(active()).toBe('outline-c');
    for (const _time of ['closed', 'opened']) {
      act(() => {
        run('outline');
      });
    }
    expect(screen.queryByTestId('outline-a')).toBeNull();
    fireEvent.change(screen.getByTestId('outline-search'), { target: { value: 'alp' } });
    expect(row('a').getAttribute('aria-level')).toBe('2');
    expect(screen.queryByTestId('outline-c')).toBeNull();
  });

  it('selects what the canvas selects, and more with Ctrl', () => {
    const { run } = show();
    for (const id of ['outline', 'select-all']) {
      act(() => {
        run(id);
      });
    }
    expect(['a', 'b', 'c'].map(id => row(id).getAttribute('aria-selected'))).toEqual([
      'true',
      'true',
      'false'
    ]);
    fireEvent.click(row('a'), { ctrlKey: true });
    expect(screen.getByTestId('node-a').className).not.toContain('vgd-selected');
    expect(screen.getByTestId('node-b').className).toContain('vgd-selected');
  });
});
