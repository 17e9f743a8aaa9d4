/** What every part of the canvas can reach, and hooks that select from it. */

import {
  createContext,
  useCallback,
  useContext,
  useEffect,
  useState,
  useSyncExternalStore
} from 'react';
import type { FlowSnapshot, FlowStore } from '../model/flow.js';
import type { LiveStore, Topic } from '../model/live.js';
import type { Palette } from '../model/palette.js';
import type { Actions } from './actions.js';
import type { Scope } from './commands/command.js';
import type { Host } from './host.js';
import type { Ui } from './ui.js';
import { reasonOf } from '../model/reason.js';
import type { Extras } from './extras.js';

export interface Editor {
  readonly store: FlowStore;
  readonly live: LiveStore;
  readonly palette: Palette;
  /** The node types have not come yet: none is known, and none is unknown. */
  readonly waiting: boolean;
  readonly host: Host;
  readonly ui: Ui;
  readonly actions: Actions;
  /** All of this and what is selected, as it is at the moment of the call; for commands. */
  readonly scope: () => Scope;
}

export const EditorContext = createContext<Editor | null>(null);

export function useEditor(): Editor {
  const editor = useContext(EditorContext);
  if (!editor) throw new Error('useEditor was called outside FlowEditor; render it inside.');
  return editor;
}

export function useSnapshot(store: FlowStore): FlowSnapshot {
  return useSyncExternalStore(store.subscribe.bind(store), store.getSnapshot.bind(store));
}

/**
 * Selects from the live store; draws again only when what is selected is another object. A topic
 * says what is listened to: with many nodes on the canvas each should hear of itself alone.
 */
export function useLive<T>(live: LiveStore, select: (live: LiveStore) => T, topic: Topic = ''): T {
  const subscribe = useCallback(
    (listener: () => void) => live.subscribe(listener, topic),
    [live, topic]
  );
  return useSyncExternalStore(subscribe, () => select(live));
}

/** The extras once they have come; null before, and where they cannot come (`failed` says why). */
export function useExtras(): { readonly extras: Extras | null; readonly failed: string } {
  const { host } = useEditor();
  const [state, setState] = useState<{ extras: Extras | null; failed: string }>({
    extras: null,
    failed: ''
  });
  useEffect(() => {
    let over = false;
    const take = (extras: Extras | null, failed: string): void => {
      if (!over) setState({ extras, failed });
    };
    host.extras().then(
      extras => {
        take(extras, '');
      },
      (error: unknown) => {
        take(null, reasonOf(error));
      }
    );
    return () => {
      over = true;
    };
  }, [host]);
  return state;
}
