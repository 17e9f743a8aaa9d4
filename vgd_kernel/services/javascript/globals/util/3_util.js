// The rest of the util module, and the registry of an isolate's modules.

function equal(a, b, strict = true, seen = new Map()) {
  if (strict ? Object.is(a, b) : a == b || (a !== a && b !== b)) return true;
  if (a === null || b === null || typeof a !== 'object' || typeof b !== 'object') return false;
  if (tagOf(a) !== tagOf(b) || Array.isArray(a) !== Array.isArray(b)) return false;
  if (seen.get(a) === b) return true;
  seen.set(a, b);
  if (strict && nameOf(a) !== nameOf(b)) return false;
  if (isDate(a)) {
    if (a.getTime() !== b.getTime()) return false;
  } else if (isRegExp(a)) {
    if (String(a) !== String(b)) return false;
  } else if (isBoxed(a)) {
    if (!Object.is(a.valueOf(), b.valueOf())) return false;
  }
  if (isError(a) && (a.message !== b.message || a.name !== b.name)) return false;
  if (isSet(a)) {
    if (
      a.size !== b.size ||
      !Array.from(a).every(
        item => b.has(item) || Array.from(b).some(other => equal(item, other, strict, seen))
      )
    )
      return false;
  }
  if (isMap(a)) {
    if (
      a.size !== b.size ||
      !Array.from(a).every(([key, item]) =>
        b.has(key)
          ? equal(item, b.get(key), strict, seen)
          : Array.from(b).some(
              ([k, v]) => equal(key, k, strict, seen) && equal(item, v, strict, seen)
            )
      )
    )
      return false;
  }
  const keys = Object.keys(a);
  return (
    keys.length === Object.keys(b).length &&
    keys.every(key => Object.hasOwn(b, key) && equal(a[key], b[key], strict, seen))
  );
}
const promised = Symbol.for('nodejs.util.promisify.custom');
function promisify(original) {
  if (typeof original !== 'function') throw mustBe('original', 'of type function', original);
  if (original[promised]) return original[promised];
  const name = original.name;
  return Object.defineProperty(
    function (...args) {
      return new Promise((ok, no) =>
        original.call(this, ...args, (error, value) => (error ? no(error) : ok(value)))
      );
    },
    'name',
    { value: name, configurable: true }
  );
}
promisify.custom = promised;
function callbackify(original) {
  if (typeof original !== 'function') throw mustBe('original', 'of type function', original);
  const made = function (...args) {
    const call = args.pop();
    original.apply(this, args).then(
      value => call(null, value),
      error =>
        call(
          error ??
            fault(Error, 'ERR_FALSY_VALUE_REJECTION', 'Promise was rejected with falsy value')
        )
    );
  };
  return Object.defineProperty(made, 'name', {
    value: original.name ? original.name + 'Callbackified' : 'Callbackified',
    configurable: true
  });
}
const typedName = value => (ArrayBuffer.isView(value) ? tagOf(value).slice(8, -1) : '');
const types = {
  isDate,
  isMap,
  isSet,
  isRegExp,
  isPromise,
  isBoxedPrimitive: isBoxed,
  isNativeError: isError,
  isArrayBufferView: value => ArrayBuffer.isView(value),
  isTypedArray: value => typedName(value) !== '' && typedName(value) !== 'DataView',
  isAnyArrayBuffer: isArrayBuffer,
  isExternal: () => false,
  isProxy: () => false,
  isModuleNamespaceObject: () => false
};
for (const name of [
  'Uint8Array',
  'Uint8ClampedArray',
  'Uint16Array',
  'Uint32Array',
  'Int8Array',
  'Int16Array',
  'Int32Array',
  'Float32Array',
  'Float64Array',
  'BigInt64Array',
  'BigUint64Array',
  'DataView',
  'ArrayBuffer',
  'SharedArrayBuffer',
  'WeakMap',
  'WeakSet'
])
  types['is' + name] = value =>
    typeof value === 'object' && value !== null && tagOf(value) === '[object ' + name + ']';
for (const name of ['Number', 'String', 'Boolean', 'Symbol', 'BigInt'])
  types['is' + name + 'Object'] = value =>
    isBoxed(value) && tagOf(value) === '[object ' + name + ']';
types.isAsyncFunction = value => typeof value === 'function' && /Async/.test(tagOf(value));
types.isGeneratorFunction = value => typeof value === 'function' && /Generator/.test(tagOf(value));
types.isGeneratorObject = value =>
  typeof value === 'object' && value !== null && tagOf(value) === '[object Generator]';
const ERRNO = {
  EPERM: 1,
  ENOENT: 2,
  EIO: 5,
  EBADF: 9,
  EAGAIN: 11,
  ENOMEM: 12,
  EACCES: 13,
  EEXIST: 17,
  ENOTDIR: 20,
  EISDIR: 21,
  EINVAL: 22,
  EMFILE: 24,
  ENOSPC: 28,
  EPIPE: 32,
  ENOTEMPTY: 39,
  EADDRINUSE: 98,
  ECONNRESET: 104,
  ETIMEDOUT: 110,
  ECONNREFUSED: 111,
  EHOSTUNREACH: 113
};
function parseArgs({ args = [], options = {}, strict = true, allowPositionals = !strict }) {
  const values = Object.create(null),
    positionals = [],
    rest = [...args];
  for (const [name, option] of Object.entries(options))
    if (option.default !== undefined) values[name] = option.default;
  const put = (name, value) => {
    if (options[name]?.multiple)
      values[name] = [...(Array.isArray(values[name]) ? values[name] : []), value];
    else values[name] = value;
  };
  while (rest.length) {
    const arg = rest.shift();
    if (arg === '--') {
      positionals.push(...rest.splice(0));
      break;
    }
    const long = /^--([^=]+)(?:=(.*))?$/s.exec(arg),
      name = long
        ? long[1]
        : /^-[^-]/.test(arg)
          ? (Object.keys(options).find(key => options[key].short === arg[1]) ?? arg[1])
          : null;
    if (name === null) {
      if (!allowPositionals)
        throw fault(
          TypeError,
          'ERR_PARSE_ARGS_UNEXPECTED_POSITIONAL',
          "Unexpected argument '" + arg + "'. This command does not take positional arguments"
        );
      positionals.push(arg);
      continue;
    }
    if (!Object.hasOwn(options, name) && strict)
      throw fault(
        TypeError,
        'ERR_PARSE_ARGS_UNKNOWN_OPTION',
        "Unknown option '" + arg.replace(/=.*/s, '') + "'"
      );
    if (options[name]?.type === 'string')
      put(name, long?.[2] ?? (long || arg.length === 2 ? rest.shift() : arg.slice(2)));
    else {
      put(name, true);
      if (!long && arg.length > 2) rest.unshift('-' + arg.slice(2));
    }
  }
  return { values, positionals };
}
const util = {
  promisify,
  callbackify,
  types,
  TextEncoder,
  TextDecoder,
  parseArgs,
  isArray: Array.isArray,
  isDeepStrictEqual: (a, b) => equal(a, b),
  deprecate: call =>
    function (...args) {
      return new.target ? Reflect.construct(call, args, new.target) : call.apply(this, args);
    },
  inherits(child, parent) {
    Object.defineProperty(child, 'super_', { value: parent, writable: true, configurable: true });
    Object.setPrototypeOf(child.prototype, parent.prototype);
  },
  debuglog: () => Object.assign(function logger() {}, { enabled: false }),
  toUSVString: text => String(text).toWellFormed(),
  styleText: (style, text) => text,
  getSystemErrorName: number => Object.keys(ERRNO).find(name => ERRNO[name] === -number)
};
util.debug = util.debuglog;
const buffer = {
  Buffer,
  SlowBuffer: Buffer.allocUnsafeSlow,
  constants: { MAX_LENGTH: Number.MAX_SAFE_INTEGER, MAX_STRING_LENGTH: 536870888 },
  isAscii: input => Buffer.from(input).every(byte => byte < 128),
  isUtf8: input => Buffer.from(Buffer.from(input).toString()).equals(Buffer.from(input)),
  kMaxLength: Number.MAX_SAFE_INTEGER,
  INSPECT_MAX_BYTES: 50,
  atob: value => Buffer.from(value, 'base64').toString('latin1'),
  btoa: value => Buffer.from(value, 'latin1').toString('base64')
};
Object.assign(parts, {
  ERRNO,
  equal,
  promised,
  isDate,
  isError,
  isMap,
  isOpaque: () => false,
  isPromise,
  isRegExp,
  isSet,
  modules: { buffer, util },
  util
});
