/** Stores favorite and recently used node types in the browser, shared by all editors. */

import { useSyncExternalStore } from 'react';
import { Emitter } from '../../model/emitter.js';
import { loadIds, saveIds } from '../storage.js';

interface Preferences {
  readonly favourites: readonly string[];
  /** The last one first. */
  readonly recent: readonly string[];
}

const MAX_RECENT = 6;
const emitter = new Emitter();
let preferences: Preferences | null = null;

function current(): Preferences {
  if (!preferences) {
    preferences = {
      favourites: [...loadIds('favourites')],
      recent: [...loadIds('recent')]
    };
    window.addEventListener('storage', reload, { once: true });
  }
  return preferences;
}

/** Takes over what another browser tab has stored, which the next write would overwrite. */
function reload(): void {
  preferences = null;
  emitter.emit();
}

function write(next: Preferences): void {
  preferences = next;
  saveIds('favourites', next.favourites);
  saveIds('recent', next.recent);
  emitter.emit();
}

export function usePreferences(): Preferences {
  return useSyncExternalStore(listener => {
    return emitter.subscribe(listener);
  }, current);
}

export function toggleFavorite(type: string): void {
  const { favourites, recent } = current();
  const without = favourites.filter(item => item !== type);
  const next = without.length < favourites.length ? without : [...favourites, type];
  write({ favourites: next, recent });
}

/** Records that the user added a node of this type. */
export function noteUsed(type: string): void {
  const { favourites, recent } = current();
  if (recent[0] === type) return;
  const next = [type, ...recent.filter(item => item !== type)].slice(0, MAX_RECENT);
  write({ favourites, recent: next });
}
