// RED.util and the clock.

// The clone of a message, unlike others, has no holes in its arrays, and no named keys but a match's.
function clone(value, isMessage = false, seen = new Map()) {
  if (value === null || typeof value !== 'object' || value instanceof HostObject) return value;
  value = rawOf(value);
  if (seen.has(value)) return seen.get(value);
  if (isOpaque(value)) return value;
  if (isDate(value)) return new Date(value);
  if (value instanceof Buffer) return Buffer.from(value);
  if (ArrayBuffer.isView(value) || isArrayBuffer(value)) return value.slice(0);
  if (isRegExp(value)) return adopt(new RegExp(value.source, value.flags));
  if (isPromise(value) || isError(value) || /Weak/.test(tagOf(value)))
    return seen.size ? value : {}; // as lodash does
  const out = Array.isArray(value)
    ? adopt([])
    : isMap(value)
      ? adopt(new Map())
      : isSet(value)
        ? adopt(new Set())
        : Object.create(Object.getPrototypeOf(value));
  seen.set(value, out);
  if (isMap(value))
    value.forEach((v, k) => out.set(clone(k, isMessage, seen), clone(v, isMessage, seen)));
  else if (isSet(value)) value.forEach(v => out.add(clone(v, isMessage, seen)));
  else if (isMessage && Array.isArray(value) && !isSparse(value)) {
    for (let i = 0; i < value.length; i++) out[i] = clone(value[i], isMessage, seen);
    if (typeof value[0] === 'string' && Object.hasOwn(value, 'index'))
      Object.assign(out, { index: value.index, input: value.input });
  } else for (const key of Object.keys(value)) out[key] = clone(value[key], isMessage, seen);
  return out;
}
function cloneMessage(msg) {
  if (msg === null || typeof msg !== 'object') return msg;
  const { req, res } = msg;
  const out = clone(msg, true);
  if (req !== undefined) out.req = req;
  if (res !== undefined) out.res = res;
  return out;
}
const invalid = text => Object.assign(new Error(text), { code: 'INVALID_EXPR' });
const wrong = text => invalid('Invalid property expression: ' + text);
const SIMPLE_PATH = /^[A-Za-z_$][\w$]*$/;
// The keys of a property path, by the rules and with the errors of the host's path parser.
function keysOf(path, msg) {
  if (typeof path === 'string' && SIMPLE_PATH.test(path)) return [path];
  const text = String(path);
  const keys = [];
  let at = 0,
    start = 0,
    inside = false;
  if (!text) throw wrong('zero-length');
  const unexpected = (seen, where) => wrong('unexpected ' + seen + ' at position ' + where);
  const following = () => {
    if (at + 1 >= text.length) throw wrong('unterminated expression');
    return text[at + 1];
  };
  for (; at < text.length; at++) {
    const c = text[at];
    if (c === "'" || c === '"') {
      if (at !== start) throw unexpected(c, at);
      const end = text.indexOf(c, at + 1);
      if (end < 0) throw wrong('unterminated expression');
      if (end === at + 1) throw wrong('zero-length string at position ' + end);
      keys.push(text.slice(at + 1, end));
      const next = text[end + 1];
      if (inside && next !== ']')
        throw wrong('unexpected array expression at position ' + (at + 1));
      if (!inside && next !== undefined && next !== '[' && next !== '.')
        throw wrong('unexpected ' + next + ' expression at position ' + (end + 1));
      at = end;
      start = end + 1;
    } else if (c === '.') {
      if (at === 0) throw unexpected('.', 0);
      if (start !== at) {
        const name = text.slice(start, at);
        keys.push(/^\d+$/.test(name) ? Number(name) : name);
      }
      if (!/[a-zA-Z0-9$_]/.test(following())) throw unexpected(text[at + 1], at + 1);
      start = at + 1;
    } else if (c === '[') {
      if (at === 0) throw unexpected('[', 0);
      if (start !== at) keys.push(text.slice(start, at));
      following();
      if (/^msg[.[]/.test(text.slice(at + 1, at + 5))) {
        let depth = 1,
          end = at;
        while (depth && ++end < text.length)
          depth += text[end] === '[' ? 1 : text[end] === ']' ? -1 : 0;
        if (depth) throw wrong("unmatched '[' at position " + at);
        const inner = text.slice(at + 1, end);
        let key;
        try {
          key = msg ? get(msg, stripped(inner)) : keysOf(inner);
        } catch {} // reported below as an invalid expression
        if (key === undefined) throw invalid('Invalid expression started at position ' + (at + 1));
        keys.push(key);
        inside = false;
        at = end;
        start = end + 1;
      } else {
        if (!/["'0-9]/.test(text[at + 1])) throw unexpected(text[at + 1], at + 1);
        start = at + 1;
        inside = true;
      }
    } else if (c === ']') {
      if (!inside) throw unexpected(']', at);
      if (start !== at) {
        const number = text.slice(start, at);
        if (!/^\d+$/.test(number)) throw wrong('unexpected array expression at position ' + start);
        keys.push(Number(number));
      }
      start = at + 1;
      inside = false;
    } else if (c === ' ') throw unexpected("' '", at);
  }
  if (inside) throw wrong('unterminated expression');
  if (start < text.length) keys.push(text.slice(start));
  return keys;
}
// Node-RED sets nothing through the keys that lead to a prototype, and reads only own ones.
const isUnsafeKey = key => key === '__proto__' || key === 'constructor' || key === 'prototype';
const propertyOf = (value, key) =>
  isUnsafeKey(key) && value !== null && value !== undefined && !Object.hasOwn(value, key)
    ? undefined
    : value[key];
function get(root, path) {
  let value = root;
  for (const key of keysOf(path, root)) value = propertyOf(value, key);
  return value;
}
function set(root, path, value, make) {
  const keys = keysOf(path, root);
  return !keys.some(isUnsafeKey) && setAt(root, keys, value, make);
}
function setAt(root, keys, value, make = value !== undefined) {
  if (root === null || (typeof root !== 'object' && typeof root !== 'function')) return false;
  const last = keys.pop();
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i];
    const there =
      Array.isArray(root) && typeof key === 'number'
        ? root[key] !== undefined
        : Object.hasOwn(root, key);
    if (!there) {
      if (!make) return false;
      root[key] = typeof (keys[i + 1] ?? last) === 'string' ? {} : [];
    }
    root = root[key];
    if (root === null || (typeof root !== 'object' && typeof root !== 'function')) return false;
  }
  if (value === undefined) {
    if (Array.isArray(root) && typeof last === 'number') root.splice(last, 1);
    else delete root[last];
    return true;
  }
  if (root === null || typeof root !== 'object') return false;
  root[last] = value;
  return true;
}
// As Node-RED compares: NaN and an invalid date equal nothing.
function equal(a, b) {
  if (a === b) return true;
  if (!a || !b || typeof a !== 'object' || typeof b !== 'object') return false;
  if (Array.isArray(a) !== Array.isArray(b)) return false;
  if (a instanceof Buffer || b instanceof Buffer)
    return a instanceof Buffer && b instanceof Buffer && a.equals(b);
  if (isDate(a) || isDate(b)) return isDate(a) && isDate(b) && a.getTime() === b.getTime();
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every(key => equal(a[key], b[key]));
}
const generateId = () =>
  [0, 0].map(() => (2 ** 32 + Math.floor(Math.random() * 2 ** 32)).toString(16).slice(1)).join('');
const stripped = path => path.replace(/^msg\./, '');
// Formats resolved keys as a path: a["b"][0].
const asText = ([first, ...rest]) =>
  first +
  rest
    .map(key => (typeof key !== 'string' ? key : /"/.test(key) ? `'${key}'` : `"${key}"`))
    .map(key => '[' + key + ']')
    .join('');
function contextValue(value, type, node, msg, done) {
  const { key, store } = parseContextStore(value);
  const path = /\[msg/.test(key) ? asText(keysOf(key, msg)) : key;
  return node.context()[type].get(path, store, done);
}
// Looks up an NR_NODE_* property or a process environment variable. Flow variables do not apply.
const OWN = { NR_NODE_NAME: 'name', NR_NODE_ID: 'id', NR_NODE_PATH: '_path' };
const settingOf = (node, name) =>
  node && Object.hasOwn(OWN, name) ? node[OWN[name]] : processEnvironment()[name];
function environmentValue(text, node) {
  const valueOf = name => settingOf(node, name) ?? '';
  if (/^\${[^}]+}$/.test(text)) return valueOf(text.slice(2, -1));
  if (!/\${\S+}/.test(text)) return valueOf(text);
  return text.replace(/\${([^}]+)}/g, (whole, name) => valueOf(name));
}
function bytesOf(text) {
  const data = JSON.parse(text);
  if (Array.isArray(data) || typeof data === 'string') return Buffer.from(data);
  throw Object.assign(new Error('Not string or array'), { code: 'INVALID_BUFFER_DATA' });
}
function dateOf(form, self) {
  if (!form) return Date.now();
  if (form === 'object') return new Date();
  return form === 'iso' ? new Date().toISOString() : askHost('date', self.key, form);
}
function propertyValue(self, value, type, node, msg) {
  switch (type) {
    case 'str':
      return '' + value;
    case 'num':
      return Number(value);
    case 'bool':
      return /^true$/i.test(value);
    case 'json':
      return adopt(JSON.parse(value));
    case 're':
      return new RegExp(value);
    case 'date':
      return dateOf(value, self);
    case 'bin':
      return bytesOf(value);
    case 'msg':
      return msg ? get(msg, stripped(value)) : value;
    case 'env':
      return environmentValue(value, node);
    default:
      return value;
  }
}
const normaliseNodeTypeName = name => {
  const words = name
    .replace(/[^a-zA-Z0-9]/g, ' ')
    .trim()
    .split(/ +/);
  return words
    .map(
      (word, i) => (i ? word.charAt(0).toUpperCase() : word.charAt(0).toLowerCase()) + word.slice(1)
    )
    .join('');
};
const parseContextStore = key => {
  const result = /^#:\((\S+?)\)::(.*)$/.exec(key);
  return result ? { store: result[1], key: result[2] } : { key };
};
// The functions of RED.util that call the host on behalf of a node.
function utilOf(self) {
  const prepareJSONataExpression = text => {
    const source = String(text),
      known = {};
    const wrong = askHost('jsonata', source);
    if (wrong) throw wrong;
    return {
      source,
      _legacyMode: /(^|[^a-zA-Z0-9_'".])msg([^a-zA-Z0-9_'"]|$)/.test(source),
      assign: (name, value) => (known[name] = value),
      evaluate: (input, more) =>
        /\$(?:flow|global)Context\s*\(/.test(source)
          ? Promise.reject(new TypeError('expr._node.context is not a function')) // as in Node-RED
          : ask(self, 'j', source, pack(input), pack({ ...known, ...more })).then(
              ({ value }) => value
            )
    };
  };
  const evaluateJSONataExpression = (expression, msg, done) => {
    if (!done)
      throw new Error('Calls to RED.util.evaluateJSONataExpression must include a callback.');
    expression.evaluate(msg).then(value => done(null, value), done);
  };
  return {
    prepareJSONataExpression,
    evaluateJSONataExpression,
    evaluateNodeProperty(value, type, node, msg, done) {
      if (type === 'jsonata') {
        evaluateJSONataExpression(prepareJSONataExpression(value), msg, done);
        return;
      }
      if (node && (type === 'flow' || type === 'global')) {
        const result = contextValue(value, type, node, msg, done);
        return done ? undefined : result;
      }
      if (!done) return propertyValue(self, value, type, node, msg);
      let failed, result;
      try {
        result = propertyValue(self, value, type, node, msg);
      } catch (error) {
        if (type !== 'msg') throw error;
        failed = error;
      }
      if (failed) done(failed);
      else done(null, result);
    }
  };
}
const redUtil = {
  cloneMessage,
  generateId,
  compareObjects: equal,
  normaliseNodeTypeName,
  encodeObject,
  getSetting: () => undefined, // as in Node-RED's functions
  getMessageProperty: (msg, path) => get(msg, stripped(path)),
  setMessageProperty: (msg, path, value, make) => set(msg, stripped(path), value, make),
  getObjectProperty: get,
  setObjectProperty: set,
  normalisePropertyExpression: (path, msg, toText) =>
    toText ? asText(keysOf(path, msg)) : keysOf(path, msg),
  ensureString: v =>
    v instanceof Buffer ? v.toString() : typeof v === 'object' ? JSON.stringify(v) : String(v),
  ensureBuffer: v =>
    v instanceof Buffer ? v : Buffer.from(typeof v === 'object' ? JSON.stringify(v) : String(v)),
  parseContextStore
};
if (!sidecar) MODULES.perf_hooks = { performance: { timeOrigin: Date.now(), now: __host.clock } };
// Makes a synchronous call to the host.
function askHost(kind, ...args) {
  const { value, error } = receive(__host.ask(JSON.stringify([kind, plainly(args)])));
  if (error) throw new Error(error);
  return value;
}

// The process environment. In the sidecar, packages may add to it.
let environment_ = parts.environment;
const processEnvironment = () => (environment_ ??= askHost('environment'));

parts.ask = askHost;
const { REQUEST, responseOf } = parts.http(HostObject, askHost);
