import { act, fireEvent, render, screen } from '@testing-library/react';
import { beforeEach, describe, expect, it } from 'vitest';
import { FlowEditor } from '../../../labextension/src/canvas/FlowEditor.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';
import { Live } from '../../../labextension/src/model/live.js';
import type { Entry } from '../../../labextension/src/model/entry.js';
import type { Revision } from '../../../labextension/src/model/revisions/history.js';
import { fakeHost } from '../fakeHost.js';
import { ENTRIES, PALETTE } from '../samples.js';

let doc: FlowDoc;
let kept: { revision: Revision; entries: readonly Entry[] }[];

function keep(message: string, entries: readonly Entry[]): void {
  const number = kept.length + 1;
  const revision: Revision = {
    key: `kept-${number}`,
    kind: 'kept',
    number,
    message,
    author: 'ada',
    created: number
  };
  kept = [{ revision, entries }, ...kept];
}

beforeEach(() => {
  kept = [];
  doc = new FlowDoc();
  doc.load(JSON.stringify(ENTRIES));
  const live = new Live(callback => {
    callback();
  });
  const host = fakeHost({
    history: {
      list: () => Promise.resolve(kept.map(({ revision }) => revision)),
      entries: ({ key }) =>
        Promise.resolve(kept.find(({ revision }) => revision.key === key)?.entries ?? []),
      commit: (message, entries) => {
        keep(message, entries);
        return Promise.resolve();
      }
    }
  });
  render(
    <FlowEditor
      store={doc}
      live={live}
      palette={PALETTE}
      host={host}
      dark={false}
      initial={{ panel: 'history' }}
    />
  );
});

const rename = (id: string, name: string): void => {
  act(() => {
    doc.change(writer => {
      writer.update(id, { name });
    });
  });
};

async function commit(message: string): Promise<void> {
  fireEvent.change(screen.getByTestId('commit-message'), { target: { value: message } });
  fireEvent.click(screen.getByTestId('commit'));
  await screen.findByText(message);
}

describe('the history of a flow', () => {
  it('keeps a revision with its message', async () => {
    expect(await screen.findByTestId('history-empty')).toBeTruthy();
    await commit('the beginning');
    expect(kept[0]?.entries).toEqual(ENTRIES);
  });

  it('shows what differs from now, and follows further edits', async () => {
    await commit('before');
    rename('b', 'Renamed');
    fireEvent.click(screen.getByTestId('revision-kept-1'));
    const item = await screen.findByTestId('difference-b');
    expect(item.textContent).toMatch(/Beta.*Renamed/);
    expect(await screen.findByTestId('comparison')).toBeTruthy();
    const box = await screen.findByTestId('compared-b');
    expect(box.dataset['kind']).toBe('changed');
    rename('a', 'Also');
    expect(screen.getByTestId('difference-a')).toBeTruthy();
  });

  it('compares two revisions with each other', async () => {
    await commit('one');
    rename('b', 'Second');
    await commit('two');
    rename('b', 'Third');
    fireEvent.click(screen.getByTestId('revision-kept-1'));
    fireEvent.change(screen.getByTestId('history-against'), { target: { value: 'kept-2' } });
    const item = await screen.findByTestId('difference-b');
    expect(item.textContent).toContain('Second');
    expect(item.textContent).not.toContain('Third');
  });

  it('goes back to a revision in one step of undo', async () => {
    await commit('both nodes');
    act(() => {
      doc.change(writer => {
        writer.remove('b');
        writer.update('a', { name: 'Other', wires: [[]] });
      });
    });
    fireEvent.click(screen.getByTestId('revision-kept-1'));
    await screen.findByTestId('difference-b');
    fireEvent.click(screen.getByTestId('history-restore'));
    expect(doc.getSnapshot().entries).toEqual(ENTRIES);
    expect(screen.queryByTestId('comparison')).toBeNull();
    act(() => {
      doc.undo();
    });
    expect(doc.getSnapshot().byId.get('a')).toMatchObject({ name: 'Other' });
  });

  it('takes the picture away when the panel is closed', async () => {
    await commit('one');
    fireEvent.click(screen.getByTestId('revision-kept-1'));
    await screen.findByTestId('comparison');
    fireEvent.click(screen.getByTestId('sidebar-close'));
    expect(screen.queryByTestId('comparison')).toBeNull();
  });
});
