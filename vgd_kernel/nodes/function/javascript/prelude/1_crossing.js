// Serializes values as JSON between the engine (isolate or Node.js sidecar) and the Python host.
// Values that JSON cannot express are {"$vgd": kind, ...}; see bridge.py for the kinds.

const parts = globalThis.__parts;
const { Buffer, isArrayBuffer, isBytes, isDate, isError, isOpaque } = parts;
const { isPromise, isRegExp, isSet, modules: MODULES, tagOf, util } = parts;
// Set only in Node.js, where code also runs between calls and requests its context values.
const { sidecar } = __host;
// Only where realms are emulated (services/javascript/realms.js).
const { realms } = __host;
const { Error, TypeError } = realms?.classes ?? globalThis;
const adopt = realms?.adopt ?? (value => value);
// An endless loop can end this engine, so it must never hold the only copy of a context value.
const { mayBeLost } = __host;
const views = new WeakMap(); // the proxies of 4_journals.js
const rawOf = value => views.get(value)?.raw ?? value;
const isMap = value => parts.isMap(rawOf(value));

const base64Of = bytes =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
// Marks a partially sent message: which properties it has, and its number in the host.
const PART = Symbol('part'),
  TOKEN = Symbol('token');
const requests = new WeakMap(); // HTTP request to its handle in the host
class HostObject {
  constructor(number) {
    Object.defineProperty(this, 'number', { value: number });
  }
}
// A DataFrame passes through unchanged. Code that takes it for an array gets one warning.
class HostTable extends HostObject {}
for (const key of ['length', 0])
  Object.defineProperty(HostTable.prototype, key, {
    get() {
      const self = current();
      if (!self.hasReadTable)
        self.node.warn(
          'JavaScript cannot read a DataFrame. Convert it to rows with a dataframe node first.'
        );
      self.hasReadTable = true;
      return undefined;
    }
  });

// -- crossing --------------------------------------------------------------------------------
const plain = v =>
  v === null ||
  typeof v === 'string' ||
  typeof v === 'boolean' ||
  (Number.isFinite(v) && !Object.is(v, -0)) ||
  v === undefined;
const isPlain = value => {
  const proto = Object.getPrototypeOf(value);
  return proto === Object.prototype || proto === null || Object.getPrototypeOf(proto) === null;
};
// An array with holes or named keys, such as the result of `match`.
function isIrregular(array) {
  const keys = Object.keys(array);
  return keys.length !== array.length || (keys.length > 0 && keys.at(-1) !== `${keys.length - 1}`);
}
// An array that is indexed by serial numbers or times. The host would fill in all its holes.
const isSparse = value =>
  Array.isArray(value) &&
  value.length > 4e6 &&
  !(value.length >>> 1 in value && value.length >>> 2 in value) &&
  Object.keys(value).length < value.length / 16;
// A date that is invalid, or outside Python's years 1 to 9999.
const isOddDate = value => isDate(value) && !(value > -62135510400000 && value < 253402214400000);
const BUILT_IN =
  /^(Array|Buffer|Date|Map|RegExp|Set|(Eval|Range|Reference|Syntax|Type|URI)?Error|(Big)?(Int|Uint|Float)\d+(Clamped)?Array)$/;
// Whether an object is of a type that the host can store, but has another prototype.
function isSubclassed(value) {
  const proto = Object.getPrototypeOf(value);
  if (Array.isArray(value)) return !Array.isArray(proto);
  if (proto === Buffer.prototype || (!isError(value) && [null, 'instance'].includes(kindOf(value))))
    return false;
  return !(proto && Object.hasOwn(proto, 'constructor') && BUILT_IN.test(proto.constructor.name));
}
function simple(value, seen) {
  if (plain(value)) return true;
  if (
    views.has(value) ||
    typeof value !== 'object' ||
    seen.has(value) ||
    requests.has(value) ||
    value[TOKEN] !== undefined
  )
    return false;
  if (!Array.isArray(value) && !isPlain(value)) return false;
  seen.add(value);
  if (Array.isArray(value)) {
    for (const item of value) if (item === undefined || !simple(item, seen)) return false;
    return !isIrregular(value) && !isSubclassed(value);
  }
  for (const key of Object.keys(value))
    if (key === '$vgd' || value[key] === undefined || !simple(value[key], seen)) return false;
  return true;
}
// Returns whether a message has only JSON scalars, so it needs no check for shared objects.
function flat(msg) {
  if (!isPlain(msg)) return false;
  for (const key in msg) {
    const value = msg[key];
    switch (typeof value) {
      case 'string':
      case 'boolean':
        break;
      case 'number':
        if (value - value !== 0 || Object.is(value, -0)) return false;
        break;
      default:
        return false;
    }
    if (key === '$vgd') return false;
  }
  return true;
}
const leaf = v =>
  plain(v) ||
  typeof v !== 'object' ||
  isDate(v) ||
  isBytes(v) ||
  v instanceof HostObject ||
  isError(v) ||
  isOpaque(v);
function container(value) {
  if (isSparse(value)) return { ...value };
  if (isMap(value)) return Object.fromEntries(value);
  return isSet(value) || ArrayBuffer.isView(value) ? Array.from(value) : value;
}
function count(value, seen) {
  if (leaf(value)) return seen;
  value = rawOf(value);
  const before = seen.get(value) ?? 0;
  seen.set(value, before + 1);
  if (!before) for (const item of Object.values(container(value))) count(item, seen);
  return seen;
}
// Functions, symbols and classes stay here. The host has a handle for each, and releases it.
const lent = new Map();
let lastLent = 0;
const lend = value => {
  lent.set(++lastLent, value);
  return lastLent;
};
// Functions of another engine are called through the host, with copies of their arguments.
const foreign = new WeakMap();
function foreignFunction(number) {
  const call = (...args) => askHost('call', new HostObject(number), args);
  foreign.set(call, number);
  return call;
}
const TYPED = {
  Int8Array,
  Uint8Array,
  Uint8ClampedArray,
  Int16Array,
  Uint16Array,
  Int32Array,
  Uint32Array,
  Float32Array,
  Float64Array,
  BigInt64Array,
  BigUint64Array
};
const typedName = value => (ArrayBuffer.isView(value) ? tagOf(value).slice(8, -1) : '');
const kindOf = value =>
  isMap(value)
    ? 'map'
    : isSet(value)
      ? 'set'
      : isRegExp(value)
        ? 'regexp'
        : Object.hasOwn(TYPED, typedName(value))
          ? typedName(value)
          : isDate(value)
            ? 'date'
            : (Array.isArray(value) && !isSparse(value)) || isPlain(value)
              ? null
              : 'instance';
// Packs a special object: its contents (h), and its class (c, i) or, if it cannot be copied, a
// handle to the object itself (w, i).
function special(value, kind, seen, ids) {
  const out = { $vgd: 'k', k: kind },
    inner = item => (item === undefined ? { $vgd: 'u' } : packed(item, seen, ids));
  if (seen.get(value) > 1) {
    out.n = ids.size;
    ids.set(value, out.n);
  }
  if (kind === 'instance') {
    out.c = value.constructor?.name ?? 'Object';
    out.w =
      tagOf(value) !== '[object Object]' ||
      isOpaque(value) ||
      Object.getOwnPropertySymbols(value).length > 0;
    out.i = lend(out.w ? value : Object.getPrototypeOf(value));
  } else if (kind === 'date') out.h = [inner(value.getTime()), String(value), value.toJSON()];
  else
    out.h =
      kind === 'regexp'
        ? [value.source, value.flags]
        : Array.from(value, kind === 'map' ? pair => pair.map(inner) : inner);
  if (!Object.hasOwn(TYPED, kind) && !isOpaque(value)) {
    const keys = Object.keys(value).concat(kind === 'regexp' && value.lastIndex ? 'lastIndex' : []);
    if (keys.length) out.v = Object.fromEntries(keys.map(key => [key, inner(value[key])]));
  }
  return out;
}
function specialBack(encoded, known) {
  const { k: kind, h: held } = encoded,
    inner = item => revive(item, known);
  if (encoded.w) return lent.get(encoded.i);
  const made =
    kind === 'map'
      ? new Map()
      : kind === 'set'
        ? new Set()
        : kind === 'regexp'
          ? new RegExp(...held)
          : kind === 'instance'
            ? Object.create(lent.get(encoded.i) ?? Object.prototype)
            : kind === 'date'
              ? new Date(inner(held[0]))
              : new TYPED[kind](held.map(inner));
  if (encoded.n !== undefined) known.set(encoded.n, made);
  if (kind === 'map') for (const pair of held) made.set(...pair.map(inner));
  else if (kind === 'set') for (const item of held) made.add(inner(item));
  return Object.assign(made, inner(encoded.v ?? {}));
}
// Returns the plain data in an error's properties, omitting objects such as sockets.
function dataOf(value, levels = 5) {
  if (plain(value)) return value;
  if (!levels || typeof value !== 'object') return undefined;
  if (Array.isArray(value)) return value.map(item => dataOf(item, levels - 1) ?? null);
  if (!isPlain(value)) return undefined;
  const data = Object.entries(value).map(([key, item]) => [key, dataOf(item, levels - 1)]);
  return Object.fromEntries(data.filter(([, item]) => item !== undefined));
}
const fieldsOf = error => ({
  name: String(error.name),
  message: String(error.message),
  ...dataOf({
    ...error,
    code: error.code,
    '[cause]': Object.keys(error).includes('cause') ? undefined : error.cause
  })
});
function packed(value, seen, ids) {
  if (plain(value)) return value;
  switch (typeof value) {
    case 'number':
      return { $vgd: 'n', v: value === 0 ? '-0' : String(value) };
    case 'bigint':
      return { $vgd: ids.lossy ? 'n' : 'i', v: String(value) };
    case 'function':
    case 'symbol':
      if (!ids.lossy && foreign.has(value)) return { $vgd: 'h', v: foreign.get(value) };
      return ids.lossy
        ? undefined
        : { $vgd: 'l', k: typeof value, i: lend(value), d: String(value) };
  }
  value = rawOf(value);
  if (ids.isExact && isSubclassed(value))
    return { $vgd: 'k', k: 'instance', c: value.constructor?.name, w: true, i: lend(value) };
  if (isOddDate(value)) return ids.lossy ? null : special(value, 'date', seen, ids);
  if (isDate(value)) return { $vgd: 'd', v: value.getTime() };
  if (value instanceof Buffer || (ids.lossy && isBytes(value)))
    return { $vgd: 'b', v: base64Of(value) };
  if (value instanceof HostObject) return { $vgd: 'h', v: value.number };
  if (isError(value))
    return { $vgd: 'e', v: fieldsOf(value), i: ids.lossy ? undefined : lend(value) };
  if (requests.has(value)) {
    const v = {};
    for (const key of Object.keys(value)) v[key] = packed(value[key], seen, ids);
    return { $vgd: 'q', i: requests.get(value), v };
  }
  if (ids.has(value)) return { $vgd: 'r', i: ids.get(value) };
  if (value[TOKEN] !== undefined) {
    const out = changed(value),
      v = {};
    for (const key of Object.keys(out))
      v[key] = out[key] === undefined ? { $vgd: 'u' } : packed(out[key], seen, ids);
    return { $vgd: 'm', i: value[TOKEN], v, x: gone(value) };
  }
  if (ids.lossy && isOpaque(value)) return {};
  const kind = ids.lossy ? null : kindOf(value);
  if (kind !== null) return special(value, kind, seen, ids);
  const shared = seen.get(value) > 1;
  if (shared) ids.set(value, ids.size);
  const held = container(value);
  const hasKeys = Array.isArray(held) && isIrregular(held);
  let out;
  if (Array.isArray(held) && !hasKeys)
    out = Array.from(held, item =>
      item === undefined ? { $vgd: 'u' } : (packed(item, seen, ids) ?? null)
    );
  else {
    out = {};
    for (const key of Object.keys(held)) {
      const item = held[key] === undefined ? { $vgd: 'u' } : packed(held[key], seen, ids);
      if (item !== undefined) out[key] = item;
    }
  }
  if (hasKeys) return { $vgd: 'a', i: ids.get(value), v: out, n: value.length };
  const looksMarked = Object.hasOwn(out, '$vgd') && !narrowed.has(value.v);
  return shared || looksMarked ? { $vgd: 'o', i: ids.get(value), v: out } : out;
}
// The original JSON of each partially sent request, for detecting changes.
const narrowed = new WeakMap();
const unchanged = (request, out) =>
  !Object.values(request).some(
    value => value !== null && typeof value === 'object' && Object.values(out).includes(value)
  ) &&
  simple(request, new Set()) &&
  narrowed.get(request) === JSON.stringify(request);
// Return the properties of a partial message that may have changed, and those that were deleted.
function changed(msg) {
  const { names, written } = msg[PART];
  const out = {};
  for (const key of Object.keys(msg)) {
    const value = msg[key];
    if (written.has(key) || (typeof value === 'object' && value !== null) || !names.has(key))
      out[key] = value;
  }
  if (narrowed.has(out.req)) {
    if (unchanged(out.req, out)) delete out.req;
    else out.req = { $vgd: 'p', v: out.req };
  }
  return out;
}
function gone(msg) {
  const { names, deletes } = msg[PART];
  return deletes ? Array.from(names).filter(key => !Object.hasOwn(msg, key)) : 0;
}
const pack = value =>
  simple(value, new Set()) ? value : packed(value, count(value, new Map()), new Map());
// Like pack, but a subclass of a built-in type is an instance, which the host does not store.
const exactly = value =>
  simple(value, new Set())
    ? value
    : packed(value, count(value, new Map()), Object.assign(new Map(), { isExact: true }));
// Like pack, but reduced to the host's types: a Map becomes an object, and functions are dropped.
const plainly = value =>
  simple(value, new Set())
    ? value
    : packed(value, count(value, new Map()), Object.assign(new Map(), { lossy: true }));
function revive(value, known) {
  if (value === null || typeof value !== 'object') return value;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) value[i] = revive(value[i], known);
    return value;
  }
  switch (value.$vgd) {
    case 'b':
      return Buffer.from(value.v, 'base64');
    case 'd':
      return new Date(value.v);
    case 'n':
      return Number(value.v);
    case 'h':
      if (value.t) return new HostTable(value.v);
      return value.v < 0 ? responseOf(value.v) : new HostObject(value.v);
    case 'x':
      return foreignFunction(value.v);
    case 'u':
      return undefined;
    case 'i':
      return BigInt(value.v);
    case 'l':
      return lent.get(value.i);
    case 'k':
      return specialBack(value, known);
    case 'q': {
      const request = Object.defineProperties(revive(value.v, known), REQUEST);
      requests.set(request, value.i);
      return request;
    }
    case 'e': {
      const { name, message, '[cause]': cause, ...own } = value.v,
        original = lent.get(value.i);
      if (original && JSON.stringify(fieldsOf(original)) === JSON.stringify(value.v))
        return original;
      const error = new Error(message, cause === undefined ? {} : { cause });
      Object.assign(error, revive(own, known));
      const hidden = { value: name, configurable: true, writable: true };
      return Object.defineProperty(error, 'name', hidden);
    }
    case 'a':
      known.set(value.i, Object.assign([], { length: value.n }));
      return Object.assign(known.get(value.i), revive(value.v, known));
    case 'r':
      return known.get(value.i);
    case 'o': {
      const inner = value.v;
      known.set(value.i, inner);
      if (Array.isArray(inner)) {
        for (let i = 0; i < inner.length; i++) inner[i] = revive(inner[i], known);
      } else for (const k of Object.keys(inner)) inner[k] = revive(inner[k], known);
      return inner;
    }
  }
  for (const key of Object.keys(value)) value[key] = revive(value[key], known);
  return value;
}
const receive = text => {
  const value = JSON.parse(text);
  return adopt(text.includes('"$vgd"') ? revive(value, new Map()) : value);
};
