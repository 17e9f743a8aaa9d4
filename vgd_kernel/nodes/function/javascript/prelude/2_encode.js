// RED.util.encodeObject: formats a value for the debug panel, truncating long ones. Source:
// Node-RED, `encodeObject` in util/lib/util.js, and its package json-stringify-safe.

const LONGEST = 1000;
const className = value => (value?.constructor ? value.constructor.name : '');
const isAnyError = value => isError(value) || /Error/.test(value?.__proto__?.name);
const marked = (type, data, length) => ({
  __enc__: true,
  type,
  ...(data !== undefined && { data }),
  ...(length !== undefined && { length })
});
const markedError = (error, what = '') =>
  marked('error', {
    name: error.name,
    message: what + (Object.hasOwn(error, 'message') ? error.message : error.toString()),
    ...(error.code !== undefined && { code: error.code }),
    ...(error.cause !== undefined && { cause: error.cause + '' }),
    stack: error.stack
  });
const markedSet = (value, most) => marked('set', Array.from(value).slice(0, most), value.size);
const markedMap = (value, most) =>
  marked('map', Object.fromEntries(Array.from(value.entries()).slice(0, most)), value.size);
const cut = (text, most) => (text.length > most ? text.slice(0, most) + '...' : text);

// Encodes a nested value that JSON cannot express.
function shownInside(key, value, most) {
  if (key === '_req' || key === '_res') return marked('internal');
  if (isAnyError(value)) return markedError(value);
  switch (typeof value) {
    case 'string':
      return cut(value, most);
    case 'function':
      return marked('function');
    case 'number':
      return Number.isFinite(value) ? value : marked('number', value.toString());
    case 'bigint':
      return marked('bigint', value.toString());
    case 'undefined':
      return marked('undefined');
  }
  if (Array.isArray(value))
    return value.length > most ? marked('array', value.slice(0, most), value.length) : value;
  if (!value?.constructor) return value;
  if (ArrayBuffer.isView(value)) {
    const type = value.length > most ? className(value) : 'array';
    return marked(type, Array.from(value).slice(0, most), value.length);
  }
  if (value.type === 'Buffer') {
    const { length } = value.data;
    return Object.assign(value, { __enc__: true, length, data: value.data.slice(0, most) });
  }
  switch (className(value)) {
    case 'ServerResponse':
    case 'Socket':
      return '[internal]';
    case 'Set':
      return markedSet(value, most);
    case 'Map':
      return markedMap(value, most);
    case 'RegExp':
      return marked('regexp', value.toString());
  }
  return value;
}
// Returns a value as JSON, with each circular reference replaced by its path.
function jsonOf(root, most) {
  const holders = [],
    keys = [];
  return JSON.stringify(root, function (key, value) {
    if (holders.length) {
      const at = holders.indexOf(this);
      if (at < 0) holders.push(this);
      else holders.length = at + 1;
      keys.splice(at < 0 ? keys.length : at, Infinity, key);
      const same = holders.indexOf(value);
      if (same >= 0) value = `[Circular ~${same ? '.' : ''}${keys.slice(0, same).join('.')}]`;
    } else holders.push(value);
    return shownInside(key, value, most);
  });
}
function objectShown(value, most) {
  const name = className(value);
  if (Array.isArray(value) || ArrayBuffer.isView(value)) {
    const type = Array.isArray(value) ? 'array' : name;
    const shown = value.length > most ? marked(type, value.slice(0, most), value.length) : value;
    return [type + '[' + value.length + ']', jsonOf(shown, most)];
  }
  if (name === 'Set') return ['set[' + value.size + ']', jsonOf(markedSet(value, most), most)];
  if (name === 'Map') return ['map', jsonOf(markedMap(value, most), most)];
  if (name === 'RegExp') return ['regexp', value.toString()];
  if (/error/i.test(name))
    return [name, JSON.stringify({ name: value.name, message: value.message })];
  if (['', 'Object', 'IncomingMessage', 'ServerResponse'].includes(name))
    return ['Object', jsonOf(value, most)];
  try {
    return [name, value.toString()];
  } catch (error) {
    const data = { message: '[Type not serializable]', stack: error.stack };
    return [name, JSON.stringify(marked('error', data))];
  }
}
function shown(value, most) {
  if (value === null || value === undefined) return [String(value), '(undefined)'];
  if (isAnyError(value)) return ['error', JSON.stringify(markedError(value))];
  if (value instanceof Buffer)
    return ['buffer[' + value.length + ']', value.toString('hex').slice(0, most)];
  switch (typeof value) {
    case 'object':
      return objectShown(value, most);
    case 'function':
      return ['function', '[function]'];
    case 'bigint':
      return ['bigint', marked('bigint', value.toString())];
    case 'string':
      return ['string[' + value.length + ']', cut(value, most)];
    default:
      return [typeof value, value.toString()];
  }
}
function encodeObject(msg, options) {
  try {
    const [format, text] = shown(msg.msg, options?.maxLength ?? LONGEST);
    return Object.assign(msg, { format, msg: text });
  } catch (error) {
    const text = JSON.stringify(markedError(error, 'encodeObject Error: '));
    return Object.assign(msg, { format: 'error', msg: text });
  }
}
