// The context, flow and global objects of user code.

// Default values of the global context that code has received. One that it changes is stored.
const usedSeeds = new Map();
function storeChangedSeeds() {
  for (const [value, { text, save }] of usedSeeds) if (crossing(value) !== text) save();
  if (usedSeeds.size) usedSeeds.clear();
}
const isPlainKey = key =>
  typeof key === 'string' && SIMPLE_PATH.test(key) && key[0] !== '$' && !isUnsafeKey(key);

// One scope as the code sees it.
function store(self, scope) {
  const levels = (self.spec.places[scope] ?? []).map(stores => stores.map(placeOf)),
    usual = levels[0]?.[0],
    unknown = new Set(),
    { stores } = self.spec;
  const callback = args => {
    const done = typeof args.at(-1) === 'function' ? args.pop() : args[2];
    if (done && typeof done !== 'function') throw new Error('Callback must be a function');
    return done;
  };
  const check = key => {
    const keys = Array.isArray(key) ? key : [key];
    if (!keys.length || keys.some(item => typeof item !== 'string' || !item))
      throw new Error('Invalid context key');
  };
  // Returns null where there is no flow above.
  const locate = (parents, storeName) => {
    refresh(self);
    if (storeName && !stores.includes(storeName) && unknown.size < unknown.add(storeName).size)
      report(self, 'N', String(storeName));
    const index = Math.max(0, stores.indexOf(storeName)),
      place = levels[parents]?.[index],
      isGlobal = scope === 'global' || (parents > 0 && !self.spec.inSubflow);
    return place
      ? { place, parents, name: stores[index], seed: isGlobal ? self.seed : null }
      : null;
  };
  // Returns the location and the path there.
  const find = (key, storeName) => {
    const parsed = parseContextStore(key);
    let path = parsed.key,
      parents = 0;
    for (; path.startsWith('$parent.'); parents++) path = path.slice(8);
    return path === '$parent' ? null : [locate(parents, storeName || parsed.store), path];
  };
  const reach = (values, keys) => {
    for (const key of keys) {
      if (values === undefined || values === null) return undefined;
      values = propertyOf(values, key);
    }
    return values;
  };
  const top = (place, key) => {
    const value = place.values[key];
    if (typeof value === 'function' && place.slots.has(key)) useLinked(place.slots.get(key));
    return isObject(value) && key !== '__proto__' ? checkOut(self, place, key) : value;
  };
  const read = (location, path) => {
    const { place, seed } = location;
    let keys;
    try {
      keys = keysOf(path, place.values);
    } catch (error) {
      if (seed === null && isEmpty(place.values)) return undefined; // Node-RED does not notice it then
      throw error;
    }
    let value = reach(place.values, keys);
    if (typeof value === 'function' && seed === null && isEmpty(place.values)) return undefined;
    if (isObject(value) || typeof value === 'function')
      return reach(top(place, String(keys[0])), keys.slice(1));
    if (value !== undefined || seed === null) return value;
    value = reach(seed, keys);
    if (isObject(value) && !usedSeeds.has(value)) {
      const save = () => reach(place.values, keys) === undefined && write(location, path, value);
      usedSeeds.set(value, { text: crossing(value), save });
      sidecar?.stir();
    }
    return value;
  };
  const write = ({ place }, path, value) => {
    const keys = keysOf(path, place.values),
      key = String(keys[0]);
    if (keys.some(isUnsafeKey)) return;
    if (keys.length === 1) return assign(self, place, key, value);
    const holder = Object.hasOwn(place.values, key) ? { [key]: top(place, key) } : {};
    if (setAt(holder, [key, ...keys.slice(1)], value)) assign(self, place, key, holder[key]);
  };
  // The place of a plain key in a store that does not commit.
  const quickPlace = (key, storeName) => {
    if (!isPlainKey(key) || (storeName ?? stores[0]) === 'replicated') return undefined;
    refresh(self);
    return storeName === undefined ? usual : levels[0][stores.indexOf(storeName)];
  };
  return {
    get(...args) {
      const quick = args.length <= 2 && quickPlace(args[0], args[1]),
        value = quick ? top(quick, args[0]) : undefined;
      if (typeof value === 'function' ? !isEmpty(quick.values) : value !== undefined) return value;
      const done = callback(args);
      const [key, storeName] = args;
      const several = Array.isArray(key);
      let result;
      try {
        check(key);
        if (several) {
          const place = locate(0, storeName);
          result = key.map(path => read(place, path));
        } else {
          const [place, path] = find(key, storeName) ?? [];
          if (!place) return done?.(undefined);
          result = read(place, path);
        }
      } catch (error) {
        if (!done) throw error;
        return done(error);
      }
      if (!done) return result;
      if (several) done(undefined, ...result);
      else done(undefined, result);
    },
    set(...args) {
      const quick = args.length <= 3 && quickPlace(args[0], args[2]);
      if (quick) return assign(self, quick, args[0], args[1]);
      const done = typeof args.at(-1) === 'function' && args.length > 2 ? args.pop() : args[3];
      const [key, input, storeName] = args,
        commits = [];
      const change = (place, path, value) => {
        write(place, path, value);
        if (place.name === 'replicated')
          commits.push([scope, '$parent.'.repeat(place.parents) + path]);
      };
      if (done && typeof done !== 'function') throw new Error('Callback must be a function');
      try {
        check(key);
        if (Array.isArray(key)) {
          const place = locate(0, storeName);
          const values = Array.isArray(input) ? input : [input];
          key.forEach((path, i) => change(place, path, i < values.length ? values[i] : null));
        } else {
          const [place, path] = find(key, storeName) ?? [];
          if (place) change(place, path, input);
        }
      } catch (error) {
        if (!done) throw error;
        return done(error);
      }
      if (!commits.length) return void done?.(undefined);
      const committed = ask(self, 'C', commits).then(() => undefined);
      if (done)
        committed
          .then(done, done)
          .catch(error => report(self, 'e', null, failure(self, error), {}));
      else {
        committed.catch(() => {}); // the host logs the failure if nothing awaits it
        return committed;
      }
    },
    keys(...args) {
      const done = typeof args[0] === 'function' ? args.shift() : args[1];
      if (done && typeof done !== 'function') throw new Error('Callback must be a function');
      const { place, seed } = locate(0, args[0]);
      let result = Object.keys(place.values);
      if (seed !== null)
        result = [
          ...new Set([
            ...Object.keys(seed),
            ...result.filter(key => key !== 'get' && key !== 'set' && key !== 'keys')
          ])
        ];
      if (!done) return result;
      done(null, result);
    }
  };
}

// Properties that old flows set directly on `context.flow` and `context.global` are shared by all
// nodes.
const properties = new Map();
function withProperties(scope, methods, seed) {
  const scoped = properties.get(scope) ?? {};
  properties.set(scope, scoped);
  return new Proxy(scoped, {
    get: (_, name) => (Object.hasOwn(scoped, name) ? scoped[name] : (methods[name] ?? seed?.[name]))
  });
}
