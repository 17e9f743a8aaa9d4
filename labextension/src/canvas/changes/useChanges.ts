/** A hook with the actions on a notebook's canvas changes: compare, write and discard. */

import { useMemo } from 'react';
import { isObject, textOf } from '../../model/entry.js';
import { checkEntries } from '../../model/parse.js';
import { reasonOf } from '../../model/reason.js';
import { differences } from '../../model/revisions/difference.js';
import { useEditor } from '../context.js';
import type { Compared } from '../history/diffGraph.js';

export interface ChangesActions {
  /** Compares the code's flow with the canvas. */
  readonly show: () => void;
  readonly write: () => void;
  readonly drop: () => void;
  /** Chooses the source of the notebook's changes, or null for none. */
  readonly choose: (source: string | null) => void;
}

export function useChanges(): ChangesActions {
  const { host, live, store, ui } = useEditor();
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
      set({ comparing: null });
      if (!host.code?.state().isLinked) {
        const answer = await host.ask('kept.write');
        const { after, note } = isObject(answer) ? answer : {};
        set({ dialog: { kind: 'cell', source: textOf(after) } });
        if (note) live.say('warn', textOf(note));
      } else if (await host.code.moveChanges()) {
        live.say(
          'info',
          'The changes are now in the code. From now on, each edit changes the code.'
        );
      }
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
  }, [host, live, store, set]);
}
