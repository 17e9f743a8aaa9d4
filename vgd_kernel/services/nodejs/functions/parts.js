// The built-ins that function node scripts need from their engine, taken from Node.js.
'use strict';
const { EventEmitter } = require('node:events');
const util = require('node:util');

const { types } = util;

/** Create an error whose string form includes its code, like Node.js's own errors. */
function fault(Kind, code, text) {
  const error = Object.assign(new Kind(text), { code });
  return Object.defineProperty(error, 'toString', {
    value: () => `${Kind.name} [${code}]: ${text}`
  });
}

module.exports = {
  Buffer,
  URL,
  URLSearchParams,
  util,
  modules: Object.create(null),
  environment: process.env,
  fault,
  isArrayBuffer: types.isAnyArrayBuffer,
  isBytes: types.isUint8Array,
  isDate: value => typeof value === 'object' && types.isDate(value),
  isError: value =>
    value instanceof Error || (typeof value === 'object' && types.isNativeError(value)),
  isMap: types.isMap,
  isPromise: types.isPromise,
  isRegExp: types.isRegExp,
  isSet: types.isSet,
  /** Connections, streams and clients, whose properties are not message data. */
  isOpaque: value => value instanceof EventEmitter || value instanceof EventTarget,
  tagOf: value => Object.prototype.toString.call(value)
};
