import { act, fireEvent, screen } from '@testing-library/react';
import { expect, it } from 'vitest';
import { PANELS } from '../../../labextension/src/canvas/panels/index.js';
import { ENTRIES, PALETTE } from '../samples.js';
import { pressTool, showEditor } from './host.js';

const texts = (selector: string): string[] =>
  [...document.querySelectorAll(selector)].map(element => element.textContent);

it('has few buttons, and labels on all but undo and redo', () => {
  showEditor(ENTRIES, PALETTE, {
    capabilities: { run: true, stop: true, press: true, deploy: true, inspect: true },
    schedule: () => Promise.resolve(true)
  });
  expect(texts('.vgd-toolbar button').join()).toBe(
    'Nodes,Run,Stop,Schedule,Deploy,,,Messages,More'
  );
});

it('shows a pointer tool while it is in use, and a click puts it away', () => {
  showEditor();
  pressTool('tool-lasso');
  fireEvent.click(screen.getByTestId('tool-tool-lasso'));
  expect(screen.queryByTestId('tool-tool-lasso')).toBeNull();
});

it('has three labeled tabs in the side bar, and every other panel in their menu', () => {
  const { run } = showEditor();
  act(() => {
    run('help');
  });
  expect(texts('.vgd-panel-tabs button')).toEqual(['Messages', 'Problems', 'Help', 'More']);
  fireEvent.click(screen.getByTestId('tool-panels'));
  expect(texts('[data-testid="panels-menu"] button')).toHaveLength(PANELS.length - 3);
  fireEvent.click(screen.getByTestId('menu-outline'));
  expect(texts('.vgd-panel-tabs button').at(-1)).toBe('Outline');
});
