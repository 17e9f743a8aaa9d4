// A page without an origin throws when it touches storage or cookies; these last until it closes.
(() => {
  const give = (owner, name, value) =>
    Object.defineProperty(owner, name, { configurable: true, get: () => value, set: () => {} });
  for (const name of ['localStorage', 'sessionStorage']) {
    const items = new Map();
    give(window, name, {
      getItem: key => items.get(String(key)) ?? null,
      setItem: (key, value) => void items.set(String(key), String(value)),
      removeItem: key => void items.delete(String(key)),
      clear: () => items.clear(),
      key: index => [...items.keys()][index] ?? null,
      get length() {
        return items.size;
      }
    });
  }
  give(document, 'cookie', '');
  delete Navigator.prototype.serviceWorker;
})();
