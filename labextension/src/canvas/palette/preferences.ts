/** Stores favorite and recently used node types in the browser, shared by all editors. */

import { useSyncExternalStore } from 'react';
import { rememberedIds, rememberIds } from '../remembered.js';

interface Preferences {
  readonly favourites: readonly string[];
  /** The last one first. */
  readonly recent: readonly string[];
}

const RECENT_KEPT = 6;
const listeners = new Set<() => void>();
let preferences: Preferences | null = null;

function current(): Preferences {
  preferences ??= {
    favourites: [...rememberedIds('favourites')],
    recent: [...rememberedIds('recent')]
  };
  return preferences;
}

function write(next: Preferences): void {
  preferences = next;
  rememberIds('favourites', next.favourites);
  rememberIds('recent', next.recent);
  for (const listener of [...listeners]) listener();
}

export function usePreferences(): Preferences {
  return useSyncExternalStore(listener => {
    listeners.add(listener);
    return () => listeners.delete(listener);
  }, current);
}

export function toggleFavourite(type: string): void {
  const { favourites, recent } = current();
  const without = favourites.filter(item => item !== type);
  const next = without.length < favourites.length ? without : [...favourites, type];
  write({ favourites: next, recent });
}

/** Records that the user added a node of this type. */
export function noteUsed(type: string): void {
  const { favourites, recent } = current();
  if (recent[0] === type) return;
  const next = [type, ...recent.filter(item => item !== type)].slice(0, RECENT_KEPT);
  write({ favourites, recent: next });
}
