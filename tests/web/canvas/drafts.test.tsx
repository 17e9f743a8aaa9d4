/** What is typed into a form is not lost: the page may go, and the flow may run. */

import { cleanup, fireEvent, screen, waitFor } from '@testing-library/react';
import { describe, expect, it, vi } from 'vitest';
import { parsePalette } from '../../../labextension/src/model/palette.js';
import { ENTRIES, PALETTE, PALETTE_JSON } from '../samples.js';
import { formField, showEditor, type Shown } from './host.js';

const SWITCH = { id: 's', type: 'switch', z: 't', name: '', x: 1, y: 1, wires: [[]] };
const FLOW = [...ENTRIES, { ...SWITCH, rules: [{ t: 'else', v: '', vt: 'str' }], limit: 3 }];

const WITH_SECRET = parsePalette(
  structuredClone(PALETTE_JSON).map(type =>
    type.type === 'debug' ? { ...type, credentials: { password: 'password' } } : type
  )
);

const show = (parts = {}): Shown => showEditor(FLOW, PALETTE, parts);
const open = (id: string): void => {
  fireEvent.doubleClick(screen.getByTestId(`node-${id}`));
};
const type = (field: string, value: string): void => {
  fireEvent.change(formField(field), { target: { value } });
};
const nameOf = ({ doc }: Shown, id: string): unknown => doc.getSnapshot().byId.get(id)?.['name'];
const isAsked = (): boolean =>
  !window.dispatchEvent(new Event('beforeunload', { cancelable: true }));

describe('adding a node', () => {
  it('applies the form that was open', () => {
    const shown = show();
    open('a');
    type('name', 'Typed');
    fireEvent.doubleClick(screen.getByLabelText('Add debug'));
    expect(nameOf(shown, 'a')).toBe('Typed');
    expect(screen.queryByTestId('notice-offer')).toBeNull();
  });

  it('continues from the form of a node whose output is not wired', async () => {
    const shown = show();
    open('s');
    type('name', 'Typed');
    fireEvent.click(screen.getByTestId('form-next'));
    const search = await screen.findByTestId('chooser-search');
    fireEvent.change(search, { target: { value: 'debug' } });
    fireEvent.keyDown(search, { key: 'Enter' });
    const { entries, byId } = shown.doc.getSnapshot();
    expect(byId.get('s')).toMatchObject({ name: 'Typed', wires: [[entries.at(-1)?.id]] });
    expect(screen.queryByTestId('form-next')).toBeNull();
  });
});

describe('what runs the flow', () => {
  it('takes what an open form holds, and leaves the form open', () => {
    const run = vi.fn();
    const shown = show({ run });
    open('a');
    type('name', 'Typed');
    run.mockImplementation(() => {
      expect(nameOf(shown, 'a')).toBe('Typed');
    });
    fireEvent.click(screen.getByTestId('tool-run'));
    expect(run).toHaveBeenCalledOnce();
    expect(screen.getByTestId('node-form')).toBeTruthy();
    type('name', 'Typed again');
    fireEvent.click(screen.getByTestId('form-done'));
    expect(nameOf(shown, 'a')).toBe('Typed again');
  });

  it('runs nothing while the form has a mistake, and says so', () => {
    const run = vi.fn();
    const { doc } = showEditor([...FLOW, { ...FLOW.at(-1), id: 'bad', limit: 99 }], PALETTE, {
      run
    });
    open('bad'); // as it is, it is the run's to judge
    fireEvent.click(screen.getByTestId('tool-run'));
    expect(run).toHaveBeenCalledOnce();
    run.mockClear();
    open('s');
    type('limit', '12');
    fireEvent.click(screen.getByTestId('tool-run'));
    expect(run).not.toHaveBeenCalled();
    expect(screen.getByTestId('notice').textContent).toMatch(
      /The flow was not run.*“switch”.*The maximum is 9/
    );
    expect(doc.getSnapshot().byId.get('s')?.['limit']).toBe(3);
  });
});

describe('a page that goes', () => {
  it('keeps what was typed, and leads back to the form', () => {
    show();
    open('a');
    type('name', 'Typed');
    expect(isAsked()).toBe(false);
    cleanup(); // as if the page was loaded anew: another document, the same storage
    const shown = show();
    fireEvent.click(screen.getByTestId('notice-offer'));
    expect(screen.getByTestId<HTMLInputElement>('field-name').value).toBe('Typed');
    fireEvent.click(screen.getByTestId('form-done'));
    expect(nameOf(shown, 'a')).toBe('Typed');
    expect(localStorage.getItem('vgd.drafts')).toBeNull();
  });

  it('restores a draft as commits 508be9f9 and 9f3c9dd7 stored it', () => {
    localStorage.setItem(
      'vgd.drafts',
      String.raw`[["[\"sample\",\"a\"]",{"name":{"was":"Alpha","is":"Zähler"},"topic":{"is":"new"}}]]`
    );
    const { doc } = show();
    fireEvent.click(screen.getByTestId('notice-offer'));
    expect(screen.getByTestId('form-restored').textContent).toContain('not applied');
    fireEvent.click(screen.getByTestId('form-done'));
    expect(doc.getSnapshot().byId.get('a')).toMatchObject({ name: 'Zähler', topic: 'new' });
  });

  it('leaves a field alone that was changed elsewhere since', () => {
    show();
    open('a');
    type('name', 'Typed');
    cleanup();
    showEditor([{ ...ENTRIES[1], name: 'Other' }], PALETTE);
    expect(screen.queryByTestId('notice')).toBeNull();
  });

  it('asks before a secret is lost, which it stores nowhere; done, it asks no more', async () => {
    const kept = vi.fn(() => Promise.resolve(null));
    const run = vi.fn();
    showEditor(FLOW, WITH_SECRET, { ask: kept, run });
    open('b');
    const secret = await screen.findByTestId('secret-password');
    fireEvent.change(secret, { target: { value: 'hidden!' } });
    expect(isAsked()).toBe(true);
    expect(JSON.stringify(Object.values(localStorage))).not.toContain('hidden!');
    fireEvent.click(screen.getByTestId('tool-run'));
    expect(run).not.toHaveBeenCalled(); // first the server has the secret
    await waitFor(() => {
      expect(run).toHaveBeenCalledOnce();
    });
    expect(kept).toHaveBeenCalledWith('editor.secrets.set', expect.anything());
    await waitFor(() => {
      expect(isAsked()).toBe(false);
    });
  });
});
