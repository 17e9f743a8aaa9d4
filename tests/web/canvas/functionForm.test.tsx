import { act, fireEvent, screen, waitFor } from '@testing-library/react';
import { describe, expect, it } from 'vitest';
import extras from '../../../labextension/src/extras/index.js';
import { parseFrame } from '../../../labextension/src/model/frames.js';
import { parsePalette } from '../../../labextension/src/model/palette.js';
import { showEditor, type Shown } from './host.js';

const func = { type: 'string', 'x-vgd': { widget: 'code', language: 'javascript' } };
const palette = parsePalette([
  { type: 'function', inputs: 1, outputs: 1, schema: { properties: { func } } }
]);

function openForm(): Shown {
  const entry = { id: 'f', type: 'function', z: 't', x: 1, y: 1, func: 'return msg;', wires: [[]] };
  const shown = showEditor([entry], palette, { extras: () => Promise.resolve(extras) });
  fireEvent.doubleClick(screen.getByTestId('node-f'));
  return shown;
}

describe('the form of a function', () => {
  it('keeps the focus when the code editor replaces the text area', async () => {
    openForm();
    screen.getByTestId('field-func').focus();
    expect(document.activeElement?.tagName).toBe('TEXTAREA');
    await waitFor(() => {
      expect(document.activeElement?.className).toContain('cm-content');
    });
  });

  it('names the engine', () => {
    const { live } = openForm();
    const noteAfter = (data: object): string => {
      const frame = parseFrame({ nodes: {}, problems: [], where: 'kernel', ...data });
      act(() => {
        if (frame) live.take(frame);
      });
      return screen.getByTestId('form-engine').textContent.trim();
    };
    expect(noteAfter({ kind: 'state', running: true })).toBe(
      'The active version of this code runs on the Python engine. It does not need Node-RED. Edits may change the engine when they are applied.'
    );
    const engines = { f: { engine: 'node-red', reason: 'Why.' } };
    expect(noteAfter({ kind: 'live', engines })).toBe(
      "The active version of this code runs in Node-RED's runtime. Why. Edits may change the engine when they are applied."
    );
  });
});
