/** Stores view preferences in `localStorage` as sets of IDs. */

/** Reads a stored set, which is empty if storage is unavailable. */
export function loadIds(key: string): ReadonlySet<string> {
  try {
    const data: unknown = JSON.parse(localStorage.getItem(`vgd.${key}`) ?? '[]');
    return new Set(Array.isArray(data) ? data.filter(id => typeof id === 'string') : []);
  } catch {
    return new Set(); // no storage, or not ours: nothing is remembered
  }
}

export function saveIds(key: string, ids: Iterable<string>): void {
  try {
    localStorage.setItem(`vgd.${key}`, JSON.stringify([...ids]));
  } catch {
    // storage is unavailable, as in a private window
  }
}
