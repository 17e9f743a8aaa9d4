// Type checks for the util module; inspect and format come from a bundle. Names, results and errors
// follow the Node.js 24 documentation of "Util".

const parts = globalThis.__parts;
const { Buffer, fault, isArrayBuffer, isBytes, mustBe, tagOf, tagged, utf8, wholeLength } = parts;
const isDate = tagged(Date, '[object Date]'),
  isMap = tagged(Map, '[object Map]'),
  isSet = tagged(Set, '[object Set]'),
  isRegExp = tagged(RegExp, '[object RegExp]');
const isPromise = tagged(Promise, '[object Promise]');
const isError = value =>
  value instanceof Error ||
  Boolean(Error.isError?.(value)) ||
  (!Error.isError && typeof value === 'object' && tagOf(value) === '[object Error]');
const isBoxed = value =>
  typeof value === 'object' &&
  value !== null &&
  /^\[object (String|Number|Boolean|Symbol|BigInt)\]$/.test(tagOf(value)) &&
  typeof value.valueOf() !== 'object';
function nameOf(value) {
  return Object.getPrototypeOf(value)?.constructor?.name ?? null;
}
