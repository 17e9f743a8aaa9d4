// Encodes and decodes values for Python; ../codec.py describes the format. Types are detected with
// `util.types`, because `instanceof` fails for objects from a `vm` context.
'use strict';
const { EventEmitter } = require('node:events');
const { isDeepStrictEqual, types } = require('node:util');
const { Reader, Writer } = require('./msgpack');

const [UNDEFINED, DATE, BIGINT, UTF16] = [1, 2, 3, 4];
const [AGAIN, ERROR, SET, MAP, REGEXP, TYPED, INSTANCE, LENT, HELD, ARRAY] = [
  16, 17, 18, 19, 20, 21, 22, 23, 24, 25
];
const SUBCLASS = 26;
const MAX_DEPTH = 200;
const MAX_BYTES = 256 * 2 ** 20;
const [FIRST_MS, LAST_MS] = [-62135596800000, 253402300799999]; // Python's years 1 to 9999
const HIDDEN = ['name', 'message', '[cause]'];
const ERRORS = { EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError };
const { isDate, isMap, isNativeError, isRegExp, isSet, isTypedArray } = types;
const BUILT_IN = [Array.isArray, isDate, isMap, isNativeError, isRegExp, isSet, isTypedArray];

/** The key of a function that holds Python's handle; message clones share functions. */
const TICKET = Symbol('python');

/** An object that stays in Python, such as `msg.res` or a table. */
class PythonObject {}

const lent = new Map();
const nativePrototypes = new WeakSet([Array.prototype, Buffer.prototype]);
const collected = [];
const tickets = new FinalizationRegistry(number => {
  collected.push(number);
  codec.heldCount--;
});
let lastNumber = 0;
let marksSubclasses = false;

const tooMuch = (seen, limit) =>
  new RangeError(`A value for Python ${seen}, and the limit is ${limit}. Send it in chunks`);

const isScalar = value => typeof value === 'string' || typeof value === 'boolean';

/** Whether an array has holes or named keys; `items` refuses one that is too long. */
function isIrregular(array) {
  const keys = Object.keys(array);
  const isDense = keys.length === array.length && (keys.at(-1) ?? '-1') === `${keys.length - 1}`;
  return !isDense && array.length <= MAX_BYTES;
}

/** Whether an array is indexed by serial numbers or times. Python would fill in all its holes. */
const isSparse = value =>
  Array.isArray(value) &&
  value.length > 4e6 &&
  !(value.length >>> 1 in value && value.length >>> 2 in value) &&
  Object.keys(value).length < value.length / 16;

const hasOwnText = value =>
  Object.hasOwn(value, 'toString') && typeof value.toString === 'function';

const staysWhole = value =>
  value instanceof EventEmitter ||
  value instanceof EventTarget ||
  typeof value.hasRef === 'function' ||
  types.isPromise(value) ||
  types.isAnyArrayBuffer(value) ||
  types.isDataView(value) ||
  types.isWeakMap(value) ||
  types.isWeakSet(value);

/** Whether an object has a type that Python can store, but is a proxy or has another prototype. */
function isSubclassed(value, prototype) {
  if (types.isProxy(value)) return typeof value === 'object';
  if (nativePrototypes.has(prototype)) return false;
  const isBuiltIn = value instanceof Error || BUILT_IN.some(test => test(value));
  if (!isBuiltIn) return false;
  const type = prototype && Object.hasOwn(prototype, 'constructor') && prototype.constructor;
  if (type?.prototype !== prototype || type.name === 'AggregateError') return true;
  if (!Function.prototype.toString.call(type).endsWith('{ [native code] }')) return true;
  nativePrototypes.add(prototype); // each realm has its own
  return false;
}

/** The names of inherited getters. They are not called, because that may have effects. */
function getters(value) {
  const prototype = Object.getPrototypeOf(value);
  if (!prototype || !Object.getPrototypeOf(prototype)) return [];
  const own = Object.entries(Object.getOwnPropertyDescriptors(prototype));
  return [...own.filter(([, each]) => each.get).map(([name]) => name), ...getters(prototype)];
}

function attempt(call) {
  try {
    return call() ?? null;
  } catch {
    return null;
  }
}

class Packer extends Writer {
  seen = new Map();

  /** The results of an instance's own `toString` and `toJSON`, which Python cannot call. */
  conversions(value) {
    const text = attempt(() => String(value));
    const json = attempt(
      () => ((value.toJSON || types.isBoxedPrimitive(value)) && JSON.stringify(value)) || null
    );
    return [text, json];
  }

  stack(error) {
    return attempt(() => (typeof error.stack === 'string' ? error.stack : null));
  }

  lend(value) {
    lent.set(++lastNumber, value);
    return lastNumber;
  }

  /** Append one value behind its length; one that cannot be packed leaves nothing behind. */
  frame(value) {
    const start = this.at;
    this.room(4);
    this.at += 4;
    try {
      if (Array.isArray(value) && !isSparse(value) && value.every(isScalar)) this.items(value, 0);
      else this.value(value, 0);
      const size = this.at - start - 4;
      if (size > MAX_BYTES) throw tooMuch(`has ${size >>> 20} MB`, `${MAX_BYTES >> 20} MB`);
      this.bytes.writeUInt32LE(size, start);
    } catch (error) {
      this.at = start;
      throw error;
    } finally {
      if (this.seen.size) this.seen = new Map();
    }
  }

  value(value, depth) {
    switch (typeof value) {
      case 'string':
        if (value.isWellFormed()) return this.text(value);
        return this.extension(UTF16, Buffer.from(value, 'utf16le'));
      case 'number':
        return this.number(value);
      case 'boolean':
        return this.byte(value ? 0xc3 : 0xc2);
      case 'undefined':
        return this.extension(UNDEFINED);
      case 'bigint':
        return this.extension(BIGINT, Buffer.from(value.toString(16)));
    }
    if (value === null) return this.byte(0xc0);
    const prototype = Object.getPrototypeOf(value);
    if (marksSubclasses && isSubclassed(value, prototype)) return this.subclass(value, depth);
    if (Buffer.isBuffer(value)) return this.binary(value);
    const isPlain = prototype === null || Object.getPrototypeOf(prototype) === null;
    if (!isPlain && types.isDate(value)) {
      const ms = value.getTime();
      const parts = ms >= FIRST_MS && ms <= LAST_MS ? ms : [`${ms}`, `${value}`, value];
      return this.extension(DATE, Buffer.from(JSON.stringify(parts)));
    }
    if (this.seen.has(value)) return this.form(AGAIN).number(this.seen.get(value));
    if (depth > MAX_DEPTH) throw tooMuch('is nested too deeply', `${MAX_DEPTH} levels`);
    this.seen.set(value, this.seen.size);
    if (typeof value !== 'object') return this.whole(value, String(value).slice(0, 1000));
    if (isSparse(value))
      return this.form(INSTANCE, this.lend(value), 'Array', null, null).properties(value, depth);
    if (Array.isArray(value))
      return isIrregular(value)
        ? this.form(ARRAY, value.length).properties(value, depth)
        : this.items(value, depth);
    if (value[TICKET]) return this.held(value, depth);
    const converts = typeof value.toJSON === 'function' || hasOwnText(value);
    return isPlain && !converts ? this.properties(value, depth) : this.special(value, depth);
  }

  subclass(value, depth) {
    if (this.seen.has(value)) return this.form(AGAIN).number(this.seen.get(value));
    if (depth > MAX_DEPTH) throw tooMuch('is nested too deeply', `${MAX_DEPTH} levels`);
    this.seen.set(value, this.seen.size);
    const isProxy = types.isProxy(value) && !Array.isArray(value);
    if (isProxy || isDate(value) || Buffer.isBuffer(value)) return this.instance(value, depth);
    this.form(SUBCLASS, this.lend(value), String(value.constructor?.name ?? ''));
    if (!Array.isArray(value)) return this.special(value, depth);
    return this.form(ARRAY, value.length).properties(value, depth);
  }

  special(value, depth) {
    if (types.isNativeError(value) || value instanceof Error) {
      const { name, message } = value;
      const hasCause = Object.getOwnPropertyDescriptor(value, 'cause')?.enumerable === false;
      const hidden = hasCause ? { name, message, '[cause]': value.cause } : { name, message };
      return this.form(ERROR, this.stack(value)).properties({ ...hidden, ...value }, depth);
    }
    if (types.isSet(value)) return this.form(SET).items([...value], depth);
    if (types.isMap(value)) {
      const properties = Object.keys(value).length ? [{ ...value }] : [];
      return this.form(MAP).items([...value, properties].flat(), depth);
    }
    if (types.isRegExp(value)) return this.form(REGEXP).items([value.source, value.flags], depth);
    if (types.isTypedArray(value))
      return this.form(TYPED, value[Symbol.toStringTag]).items(value, depth);
    if (staysWhole(value)) return this.whole(value, String(value.constructor?.name ?? ''));
    return this.instance(value, depth);
  }

  instance(value, depth) {
    const name = String(value.constructor?.name ?? '');
    this.form(INSTANCE, this.lend(value), name, ...this.conversions(value), ...getters(value));
    return this.properties(value, depth);
  }

  held(value, depth) {
    const { number, hasProperties } = value[TICKET];
    this.form(HELD, number, '');
    return hasProperties ? this.properties(value, depth) : this.byte(0xc0);
  }

  whole(value, text) {
    this.form(LENT, this.lend(value), typeof value, text).byte(0xc0);
  }

  /** Begin a form; exactly one more value has to follow. */
  form(code, ...head) {
    this.array(head.length + 2);
    this.extension(code);
    for (const part of head) this.value(part, 0);
    return this;
  }

  items(items, depth) {
    const { length } = items;
    if (length > MAX_BYTES) throw tooMuch(`has ${length} items`, `${MAX_BYTES >> 20} MB`);
    this.array(length);
    for (let index = 0; index < length; index++) this.value(items[index], depth + 1);
  }

  properties(object, depth) {
    const keys = Object.keys(object);
    this.map(keys.length);
    for (const key of keys) {
      this.value(key, 0);
      this.value(object[key], depth + 1);
    }
  }
}

class Unpacker extends Reader {
  seen = [];

  note(value) {
    this.seen.push(value);
    return value;
  }

  extension(code, data) {
    if (code === DATE) return new Date(Number(data.toString()));
    if (code === UTF16) return data.toString('utf16le');
    if (code !== BIGINT) return undefined;
    const digits = data.toString();
    return digits[0] === '-' ? -BigInt(`0x${digits.slice(1)}`) : BigInt(`0x${digits}`);
  }

  map(size) {
    return this.fill(this.note({}), size);
  }

  fill(object, size = this.count(), define = false) {
    while (size--) {
      const key = this.value();
      const value = this.value();
      if (define || key === '__proto__') {
        const enumerable = !types.isNativeError(object) || !HIDDEN.includes(key);
        Object.defineProperty(object, !enumerable && key === '[cause]' ? 'cause' : key, {
          value,
          enumerable,
          writable: true,
          configurable: true
        });
      } else object[key] = value;
    }
    return object;
  }

  array(size) {
    const { bytes, at } = this;
    if (size && bytes[at] === 0xc7 && bytes[at + 1] === 0 && bytes[at + 2] >= AGAIN)
      return this.form(bytes[this.skip(3) + 2]);
    return this.items(this.note([]), size);
  }

  items(items = [], size = this.count()) {
    while (size--) items.push(this.value());
    return items;
  }

  form(code) {
    switch (code) {
      case AGAIN:
        return this.seen[this.value()];
      case ERROR: {
        const error = this.note(new Error());
        error.stack = this.value() ?? error.stack;
        this.fill(error, undefined, true);
        if (Object.hasOwn(ERRORS, error.name))
          Object.setPrototypeOf(error, ERRORS[error.name].prototype);
        return error;
      }
      case SET: {
        const set = this.note(new Set());
        for (const item of this.items()) set.add(item);
        return set;
      }
      case MAP: {
        const map = this.note(new Map());
        let left = this.count();
        for (; left > 1; left -= 2) map.set(this.value(), this.value());
        return left ? Object.assign(map, this.value()) : map;
      }
      case ARRAY:
        return this.fill(this.note(Object.assign([], { length: this.value() })));
      case SUBCLASS: {
        const [original, index] = [lent.get(this.value()), this.seen.length];
        const copy = Object.setPrototypeOf(this.value(), Object.getPrototypeOf(original));
        return isDeepStrictEqual(copy, original) ? (this.seen[index] = original) : copy;
      }
      case REGEXP:
        return this.note(new RegExp(...this.items()));
      case TYPED:
        return this.note(globalThis[this.value()].from(this.items()));
      case LENT:
        return this.note(lent.get(this.items([], 4)[0]));
      case INSTANCE: {
        const [number, , , isClone] = this.items([], 4);
        return this.instance(lent.get(number) ?? {}, isClone);
      }
      default:
        return this.held(this.value());
    }
  }

  /** Return the original object if it is unchanged, which preserves its private fields. */
  instance(original, isClone) {
    const index = this.seen.length;
    const copy = this.note(Object.create(Object.getPrototypeOf(original)));
    for (const key of Object.getOwnPropertySymbols(original))
      Object.defineProperty(copy, key, Object.getOwnPropertyDescriptor(original, key));
    this.fill(copy, undefined, true);
    // Node-RED's clones share built-in objects such as a URL
    const isCopied = isClone && Object.prototype.toString.call(original) === '[object Object]';
    const isSame = !isCopied && isDeepStrictEqual({ ...copy }, { ...original });
    return isSame ? (this.seen[index] = original) : copy;
  }

  held(number) {
    const className = this.value();
    const hasProperties = this.bytes[this.at] !== 0xc0;
    const object = this.note(hasProperties ? {} : new PythonObject());
    if (hasProperties) this.fill(object);
    else this.skip(1);
    object[TICKET] = Object.assign(() => {}, { number, hasProperties });
    tickets.register(object[TICKET], number);
    codec.heldCount++;
    codec.adopt(object, className);
    return object;
  }
}

const codec = {
  Packer,
  PythonObject,
  unpack: bytes => new Unpacker(bytes).value(),
  /** The bytes of one value, behind their length. */
  pack(value, packer = new Packer()) {
    packer.at = 0;
    packer.frame(value);
    return Buffer.from(packer.bytes.subarray(0, packer.at));
  },
  /** Pack with the subclasses of built-in types marked, so that Python does not store them. */
  withSubclasses(call) {
    const before = marksSubclasses;
    marksSubclasses = true;
    try {
      return call();
    } finally {
      marksSubclasses = before;
    }
  },
  /** May be replaced, to give methods to the objects of Python. */
  adopt() {},
  /** How many objects Python holds for this process. */
  heldCount: 0,
  /** Drop the handles that Python released, and return those that Python may drop. */
  exchange(numbers) {
    for (const number of numbers) lent.delete(number);
    return collected.splice(0);
  }
};

module.exports = codec;
