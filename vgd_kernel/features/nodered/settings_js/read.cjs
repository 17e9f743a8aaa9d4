// Runs a settings.js and prints its data as the last line; reader.py is the other end.
'use strict';
const DEEPEST = 5;

/** A value as JSON; what JSON lacks becomes an object with one key that starts with `$`. */
function describe(value, parents = []) {
  if (typeof value === 'function' || typeof value?.then === 'function') return { $code: true };
  if (typeof value === 'bigint') return String(value);
  if (value === null || typeof value !== 'object') return value;
  if (value instanceof Uint8Array) return { $bytes: Buffer.from(value).toString('base64') };
  if (value instanceof RegExp) return { $pattern: (value.ignoreCase ? '(?i)' : '') + value.source };
  if (parents.length > DEEPEST || parents.includes(value)) return { $code: true };
  const inside = [...parents, value];
  if (Array.isArray(value)) return value.map(item => describe(item, inside));
  const copy = {};
  for (const key in value) {
    try {
      copy[key] = describe(value[key], inside) ?? undefined;
    } catch {
      copy[key] = { $code: true }; // a getter of a live object
    }
  }
  return copy;
}

function isJson(value, parents = []) {
  if (value === null || typeof value !== 'object')
    return value == null || ['string', 'boolean'].includes(typeof value) || Number.isFinite(value);
  if (![Object.prototype, Array.prototype].includes(Object.getPrototypeOf(value))) return false;
  if (parents.includes(value)) return false;
  const fields = Object.values(Object.getOwnPropertyDescriptors(value));
  return fields.every(field => !field.get && isJson(field.value, [...parents, value]));
}

async function read(file) {
  const before = { ...process.env };
  const exported = require(file);
  if (typeof exported !== 'object' || exported.then || exported[Symbol.toStringTag] === 'Module')
    throw new Error('it must assign an object to module.exports');
  const settings = {};
  for (const name in exported) settings[name] = exported[name];
  const { https, adminAuth, functionGlobalContext } = settings;
  const globals = Object.entries(functionGlobalContext ?? {}).filter(pair => pair[1] !== undefined);
  const values = describe({
    ...settings,
    https: await (typeof https === 'function' ? https() : https),
    adminAuth: adminAuth && { type: '', ...adminAuth, ...adminAuth.module },
    functionGlobalContext: undefined
  });
  const changed = Object.keys({ ...before, ...process.env }).filter(
    name => before[name] !== process.env[name]
  );
  return {
    values,
    globals: Object.fromEntries(globals.filter(pair => isJson(pair[1]))),
    liveGlobals: globals.filter(pair => !isJson(pair[1])).map(pair => pair[0]),
    environment: Object.fromEntries(changed.map(name => [name, process.env[name] ?? null]))
  };
}

read(process.argv[2]).then(
  result => {
    process.stdout.write(`\n${JSON.stringify(result)}`, () => process.exit());
    process.stdout.write = () => true;
  },
  error => {
    const line = /settings\.js:(\d+)/.exec(error?.stack)?.[1];
    console.error(
      `\nError: ${String(error?.message ?? error).split('\n')[0]}${line ? ` (line ${line})` : ''}`
    );
    process.exit(1);
  }
);
