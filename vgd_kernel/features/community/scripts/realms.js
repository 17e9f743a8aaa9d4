// Each function node has its own `Object`, `Array` and other classes (its realm). A value that a
// restart restores was made by none of them, so the first function that reads it adopts it.
'use strict';

/** The objects that came from Python, with their prototypes in the main realm. */
const restored = new WeakMap();
const adopting = new WeakSet();
let current;

const classesOf = ({ Array, Error, Int8Array, Map, Object, RegExp, Set }) => [
  ...[Array, Error, Map, Object, RegExp, Set],
  Object.getPrototypeOf(Int8Array)
];

/** Any function may have made a restored value, so `instanceof` holds in all of them. */
function isInstance(value) {
  if (Function.prototype[Symbol.hasInstance].call(this, value)) return true;
  if (!restored.has(value) || !Object.hasOwn(global, this.name)) return false;
  return Object.create(restored.get(value)) instanceof global[this.name];
}

function letAdopt(realm) {
  adopting.add(realm);
  for (const kind of classesOf(realm))
    Object.defineProperty(kind, Symbol.hasInstance, { value: isInstance });
}

function markRestored(object) {
  if (object instanceof Date || object instanceof Buffer) return; // all functions share these
  const prototype = Object.getPrototypeOf(object);
  const name = prototype?.constructor?.name;
  if (global[name]?.prototype !== prototype) return;
  restored.set(object, prototype);
  const own = adopting.has(current) && current[name]?.prototype;
  if (own) Reflect.setPrototypeOf(object, own);
}

/** Set the realm whose code is running, and return the previous one. */
function enter(realm) {
  const previous = current;
  current = realm;
  return previous;
}

module.exports = { enter, letAdopt, markRestored };
