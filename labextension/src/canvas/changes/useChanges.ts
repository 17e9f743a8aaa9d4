/** A hook with the actions on a notebook's canvas changes: compare, write and discard. */

import { useMemo } from 'react';
import { isObject } from '../../model/entry.js';
import { checkEntries } from '../../model/parse.js';
import { reasonOf } from '../../model/reason.js';
import { differences } from '../../model/revisions/difference.js';
import { useEditor } from '../context.js';
import type { Compared } from '../history/diffGraph.js';
import { parseCellSource, writeCell } from './cell.js';

export interface ChangesActions {
  /** Compares the code's flow with the canvas. */
  readonly show: () => void;
  readonly write: () => void;
  readonly drop: () => void;
  /** Chooses the source of the notebook's changes, or null for none. */
  readonly choose: (source: string | null) => void;
}

export function useChanges(): ChangesActions {
  const { host, live, store, ui, scope } = useEditor();
  const { set } = ui;
  return useMemo(() => {
    const compare = async (): Promise<Compared> => {
      const answer = await host.ask('kept.flows');
      const { code, canvas } = isObject(answer) ? answer : {};
      const [before, after] = [checkEntries(code), checkEntries(canvas)];
      return { before, after, differences: differences(before, after), of: 'code' };
    };
    const show = async (): Promise<void> => {
      set({ comparing: await compare(), showing: '' });
    };
    const write = async (): Promise<void> => {
      const source = parseCellSource(await host.ask('kept.write'));
      const { root } = scope();
      const written = root && writeCell(root, source);
      set({ comparing: null, ...(written ? {} : { dialog: { kind: 'cell', source } }) });
      if (!written) return;
      await written;
      await host.ask('kept.written');
      const loads = source.file ? ` It loads ${source.file}, which is next to the notebook.` : '';
      live.say('info', `The cell code now matches the canvas.${loads}`);
    };
    const drop = async (): Promise<void> => {
      const { before } = await compare();
      // edit through the store, so that Undo restores the changes
      store.change(writer => {
        writer.replace(before);
      });
      await host.ask('kept.drop');
      set({ comparing: null });
      live.say('info', 'Canvas changes discarded. Use Undo to restore them.');
    };
    const withNotice = (work: () => Promise<void>) => () => {
      work().catch((error: unknown) => {
        live.say('error', reasonOf(error));
      });
    };
    const choose = (source: string | null): void => {
      withNotice(async () => {
        await (source === null ? host.ask('kept.drop') : host.ask('kept.use', { source }));
      })();
    };
    return { show: withNotice(show), write: withNotice(write), drop: withNotice(drop), choose };
  }, [host, live, store, scope, set]);
}
