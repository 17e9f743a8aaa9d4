/** Parses and formats context paths that name a store: `#:(memory)::count`. */

import { isObject, type Entry } from './entry.js';

const STORE = /^#:\(([^)]+)\)::(.*)$/s;

export function splitStore(text: string): { readonly store: string; readonly path: string } {
  const match = STORE.exec(text);
  return { store: match?.[1] ?? '', path: match?.[2] ?? text };
}

export function withStore(store: string, path: string): string {
  return store ? `#:(${store})::${path}` : path;
}

/** Whether values of this type are in a context store. */
export function isStored(type: string): boolean {
  return type === 'flow' || type === 'global';
}

/** The stores that a flow uses, sorted; the browser does not know which ones are set up. */
export function storesIn(entries: readonly Entry[]): string[] {
  const stores = new Set<string>();
  const visit = (value: unknown): void => {
    if (typeof value === 'string') {
      const { store } = splitStore(value);
      if (store) stores.add(store);
    } else if (Array.isArray(value)) value.forEach(visit);
    else if (isObject(value)) Object.values(value).forEach(visit);
  };
  entries.forEach(visit);
  return [...stores].sort();
}
