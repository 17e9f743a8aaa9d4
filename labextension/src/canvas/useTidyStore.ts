/** Connects the automatic layout of a flow that cells build to the canvas that shows it. */

import {
  createContext,
  useEffect,
  useLayoutEffect,
  useMemo,
  useSyncExternalStore,
  type RefObject
} from 'react';
import type { FlowStore } from '../model/flow.js';
import type { WireRoute } from '../model/layout.js';
import type { LiveStore } from '../model/live.js';
import type { Palette } from '../model/palette.js';
import { TidyStore } from '../model/tidyStore.js';
import { footers, sizing } from './elements.js';
import type { Host } from './host.js';
import { readableWidth } from './view.js';

type Routes = ReadonlyMap<string, WireRoute>;

const NO_ROUTES: Routes = new Map();

/** The routes that the automatic layout has reserved, by wire ID. */
export const RoutesContext = createContext(NO_ROUTES);

interface Parts {
  readonly store: FlowStore;
  readonly host: Host;
  readonly palette: Palette;
  readonly live: LiveStore;
}

/** Returns the store as this canvas shows it. Without cells, nodes stay where they are stored. */
export function useTidyStore({ store, host, palette, live }: Parts): FlowStore {
  const owner = host.code ?? host.layout;
  const tidy = useMemo(() => {
    const measures = { sizeOf: sizing(palette), footerOf: footers(palette, live), room: Infinity };
    return owner && new TidyStore(store, owner, measures);
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- the effect updates the measures
  }, [store, owner]);
  useLayoutEffect(() => {
    const measure = (): void => {
      tidy?.measure({ sizeOf: sizing(palette), footerOf: footers(palette, live) });
    };
    measure();
    return live.subscribe(measure, 'displays');
  }, [tidy, palette, live]);
  return tidy ?? store;
}

export function useRoutes(store: FlowStore): Routes {
  return useSyncExternalStore(
    listener => store.subscribe(listener),
    () => (store instanceof TidyStore ? store.routes() : NO_ROUTES)
  );
}

/** Wraps the layout at the width of the stage. A panel that opens beside it moves no node. */
export function useWrapping(
  stage: RefObject<HTMLElement>,
  store: FlowStore,
  hasPanel: boolean
): void {
  useEffect(() => {
    const element = stage.current;
    if (!element || hasPanel || !(store instanceof TidyStore)) return;
    const observer = new ResizeObserver(() => {
      if (element.clientWidth > 0) store.measure({ room: readableWidth(element.clientWidth) });
    });
    observer.observe(element);
    return () => {
      observer.disconnect();
    };
  }, [stage, store, hasPanel]);
}
