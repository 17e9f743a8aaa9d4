// Emulates realms, which mini-racer's C interface cannot create. Node-RED runs each function node in
// its own realm, and code can observe that in three ways:
// - Globals. A realm's code runs inside `with (scope)`. What it assigns without a declaration lands
//   on the real global object, and moves to the scope when the realm is left.
// - Changes to built-ins. They are undone when the realm is left, and redone when it is entered.
// - Values from outside have other prototypes, so `msg.list instanceof Array` is false. `adopt`
//   gives them copies of the built-in prototypes.
function emulateRealms() {
  'use strict';
  const { create, getOwnPropertyDescriptors, is, keys } = Object;
  const { construct, defineProperty, deleteProperty, getPrototypeOf, setPrototypeOf } = Reflect;
  const { getOwnPropertyDescriptor: describe, ownKeys } = Reflect;
  const real = globalThis;
  const evaluate = real.eval;
  const standard = getOwnPropertyDescriptors(real);
  const INTERNAL = ['__host', '__parts', '__vgd'];
  for (const name of INTERNAL) delete standard[name];

  const ERRORS = ['Error', 'TypeError', 'RangeError', 'SyntaxError'];
  const CLASSES = ['Object', 'Array', 'Map', 'Set', 'RegExp', 'ArrayBuffer', ...ERRORS];
  CLASSES.push(...keys(standard).filter(name => /\d(Clamped)?Array$/.test(name)));
  const twins = new Map(); // by built-in prototype
  const copyOf = object => {
    const parent = getPrototypeOf(object);
    return create(twins.get(parent) ?? parent, getOwnPropertyDescriptors(object));
  };
  const classes = {};
  for (const name of CLASSES) {
    const original = real[name];
    const twin = function (...args) {
      return construct(original, args, new.target ?? twin);
    };
    setPrototypeOf(twin, original);
    defineProperty(twin, 'name', { value: name });
    twin.prototype = copyOf(original.prototype);
    twin.prototype.constructor = classes[name] = twin;
    twins.set(original.prototype, twin.prototype);
  }

  // V8 is slower with copied prototypes, so they are used only once some code can tell.
  const OBSERVES = new RegExp(
    String.raw`\binstanceof\b(?!\s+(?:Date|Buffer)\b)|\bconstructor\b(?!\s*\(|\.name\b)` +
      String.raw`|\b(?:${CLASSES.join('|')})\s*\.\s*prototype\b(?!\.\w+\.(?:call|apply)\b)` +
      String.raw`|PrototypeOf|__proto__|\beval\b`
  );
  function adopt(root) {
    for (const pending = [root]; pending.length;) {
      const value = pending.pop();
      const twin = value !== null && typeof value === 'object' && twins.get(getPrototypeOf(value));
      if (!twin || !setPrototypeOf(value, twin) || ArrayBuffer.isView(value)) continue;
      if (twin === classes.Map.prototype || twin === classes.Set.prototype)
        value.forEach((item, key) => pending.push(item, key));
      for (const key of keys(value)) pending.push(describe(value, key).value);
    }
    return root;
  }

  // The host's own scripts run while a realm is entered, and need these as they are.
  const ESSENTIAL = /^(?:Object|Array|Function|Map|Set|WeakMap|Promise|Reflect)\b/;
  const COPIED = ['JSON', 'Math'];
  const builtIns = []; // not Date, which Node-RED shares
  for (const name of keys(standard)) {
    if (!/^[A-Z]/.test(name) || name === 'Date' || COPIED.includes(name)) continue;
    const objects = { [name]: real[name], [name + '.prototype']: real[name]?.prototype };
    for (const [path, object] of Object.entries(objects))
      if (Object(object) === object) {
        const pristine = create(null);
        for (const key of ownKeys(object)) pristine[key] = describe(object, key);
        builtIns.push({ name, path, object, pristine, isEssential: ESSENTIAL.test(path) });
      }
  }
  const put = (object, key, property) =>
    property
      ? defineProperty(object, key, { __proto__: null, ...property })
      : deleteProperty(object, key);

  // Uses no method of a built-in, because the realm may have replaced any.
  function undo(realm, { path, object, pristine, isEssential }) {
    const present = ownKeys(object);
    const original = ownKeys(pristine);
    for (let i = 0; i < present.length + original.length; i++) {
      const key = i < present.length ? present[i] : original[i - present.length];
      const now = describe(object, key);
      const before = pristine[key];
      if (now && before && is(now.value, before.value) && now.get === before.get) continue;
      if (!put(object, key, before)) {
        pristine[key] = now;
        realm.refused = { path, key };
      } else if (isEssential && (before || key === 'toJSON')) realm.refused = { path, key };
      else realm.changes[realm.changes.length] = { object, key, now };
    }
  }
  // Properties that are defined on built-ins must stay configurable, or they could not be undone.
  const builtInObjects = new Set(builtIns.map(({ object }) => object));
  const undoable = (object, property) =>
    builtInObjects.has(object) ? { ...property, configurable: true } : property;
  const { defineProperty: defineOne, defineProperties: defineAll } = Object;
  const DEFINERS = getOwnPropertyDescriptors({
    defineProperty: (object, key, property) => defineOne(object, key, undoable(object, property)),
    defineProperties(object, properties) {
      if (!builtInObjects.has(object)) return defineAll(object, properties);
      for (const key of ownKeys(properties)) Object.defineProperty(object, key, properties[key]);
      return object;
    }
  });
  for (const key of keys(DEFINERS)) {
    Object[key] = DEFINERS[key].value;
    builtIns.find(({ path }) => path === 'Object').pristine[key] = describe(Object, key);
  }

  function moveGlobals(from, to) {
    for (const name of keys(from))
      if (!INTERNAL.includes(name)) {
        put(to, name, describe(from, name));
        deleteProperty(from, name);
      }
  }
  const sharedGlobals = create(null); // of the code without a realm, while one is entered
  let current = null;

  const realms = {
    classes,
    isObserved: false,
    adopt: value => (realms.isObserved ? adopt(value) : value),

    /** Returns the value of a script, and its realm: null unless it needs one of its own. */
    load(source, isApart, onRefusal) {
      if (!realms.isObserved && OBSERVES.test(source)) {
        realms.isObserved = true;
        setPrototypeOf(real.__parts.Buffer.prototype, classes.Uint8Array.prototype);
      }
      const wrapped = head => evaluate(`(function (${INTERNAL}) { ${head} return ${source}\n})`);
      if (!isApart) return { value: wrapped('')(), realm: null };
      const scope = create(Object.prototype, standard);
      for (const name of COPIED)
        scope[name] = create(Object.prototype, getOwnPropertyDescriptors(real[name]));
      const words = new Set(source.match(/\w+/g));
      const reachesAll = /__proto__|getPrototypeOf|\beval\b|\.constructor\b|[tT]his\[/.test(source);
      const watched = builtIns.filter(({ name }) => reachesAll || words.has(name));
      const realm = { scope, watched, changes: [], refused: null, onRefusal };
      const upToDate =
        trap =>
        (...args) => {
          if (current === realm) moveGlobals(real, scope);
          return Reflect[trap](...args);
        };
      const traps = ['get', 'set', 'has', 'ownKeys', 'deleteProperty', 'getOwnPropertyDescriptor'];
      const handler = Object.fromEntries(traps.map(trap => [trap, upToDate(trap)]));
      realm.global = scope.globalThis = new Proxy(scope, { __proto__: null, ...handler });
      return { value: wrapped('with (this)').call(scope), realm };
    },

    /** Leaves the current realm, and enters another one or none. */
    enter(realm, onRefusal = current?.onRefusal) {
      const left = current;
      if (realm === left) return;
      if (left) {
        left.changes = [];
        for (let i = 0; i < left.watched.length; i++) undo(left, left.watched[i]);
      }
      moveGlobals(real, left?.scope ?? sharedGlobals);
      current = realm;
      if (realm) for (const { object, key, now } of realm.changes) put(object, key, now);
      else moveGlobals(sharedGlobals, real);
      if (!left?.refused) return;
      const { path, key } = left.refused;
      left.refused = null;
      onRefusal(
        new Error(
          `A function cannot change ${path}.${String(key)} on this system, because all functions ` +
            'share it. Use another name, or a plain function.'
        )
      );
    }
  };
  return realms;
}
