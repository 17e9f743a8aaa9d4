/** A hook that lists the jobs and deployments of a flow, and follows edits. */

import { useEffect, useState } from 'react';
import { useEditor } from '../../../canvas/context.js';
import { JOBS_CHANGED } from '../../../canvas/host.js';
import { parseCopies, type Copy } from '../model/copies.js';

/** Debounces the changes of a drag into one request. */
const PAUSE_MS = 300;

/** How old the list may be when the pointer returns, as from a terminal. */
const MAX_AGE_MS = 2000;

export function useCopies(): readonly Copy[] {
  const { host, live, store, scope } = useEditor();
  const [copies, setCopies] = useState<readonly Copy[]>([]);
  const isOffered = host.capabilities.copies === true;
  useEffect(() => {
    if (!isOffered) return undefined;
    let timer: ReturnType<typeof setTimeout> | undefined;
    let latest = 0;
    let loadedAt = 0;
    let mayHaveAny = true;
    const load = async (request: number): Promise<void> => {
      loadedAt = Date.now();
      // without a server or kernel nothing is known, and the status bar says why
      const rows = parseCopies(await host.ask('copies.list').catch(() => []));
      if (request !== latest) return;
      mayHaveAny = rows.length > 0;
      setCopies(before => (mayHaveAny || before.length > 0 ? rows : before));
    };
    const refresh = (): void => {
      clearTimeout(timer);
      timer = setTimeout(() => void load((latest += 1)), PAUSE_MS);
    };
    const onEnter = (): void => {
      if (Date.now() - loadedAt > MAX_AGE_MS) refresh();
    };
    const { root } = scope();
    root?.addEventListener('pointerenter', onEnter);
    window.addEventListener(JOBS_CHANGED, refresh);
    const subscriptions = [
      live.subscribe(refresh, 'copies'),
      store.subscribe(() => {
        if (mayHaveAny) refresh();
      })
    ];
    refresh();
    return () => {
      latest += 1;
      clearTimeout(timer);
      root?.removeEventListener('pointerenter', onEnter);
      window.removeEventListener(JOBS_CHANGED, refresh);
      for (const unsubscribe of subscriptions) unsubscribe();
    };
  }, [isOffered, host, live, store, scope]);
  return isOffered ? copies : [];
}
