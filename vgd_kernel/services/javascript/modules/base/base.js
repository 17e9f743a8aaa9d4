// Helpers for all modules: calls to Python, callbacks, and errors for unsupported features.

const parts = globalThis.__parts;
const { Buffer, isBytes, mustBe } = parts;
const ADVICE = 'Install Node.js with: pip install "visualgriddev[nodejs]"';

function unsupported(feature) {
  const message = `${feature} is not available without Node.js. ${ADVICE}`;
  return Object.assign(new Error(message), { code: 'ERR_FEATURE_UNAVAILABLE_ON_PLATFORM' });
}

// Bytes are told apart by `this[key]`, since `value` has been through `Buffer.prototype.toJSON`.
function plain(key, value) {
  const raw = this[key];
  if (!isBytes(raw)) return value;
  return { $bytes: Buffer.from(raw.buffer, raw.byteOffset, raw.byteLength).toString('base64') };
}
function revived(_, value) {
  if (value?.$bytes !== undefined) return Buffer.from(value.$bytes, 'base64');
  return value?.$bigint === undefined ? value : BigInt(value.$bigint);
}
// Top-level bytes are encoded first, so that `toJSON` does not make an array of each.
const encoded = args => args.map((value, index) => plain.call(args, index, value));

Object.assign(parts, {
  unsupported,
  // What the bundled packages need of Node.js's `process`.
  process: {
    env: {},
    cwd: () => parts.ask('cwd'),
    nextTick: (call, ...args) => parts.soon(() => call(...args))
  },
  askPython(kind, ...args) {
    const question = '@' + JSON.stringify([kind, encoded(args)], plain);
    const { value, error } = JSON.parse(String(__host.ask(question)), revived);
    if (error !== undefined) throw new Error(error);
    return value;
  },
  // Defines functions of Node.js that are missing here, so that calling one says what to do.
  lacking(module, title, names) {
    for (const name of names.trim().split(/\s+/))
      module[name] = function () {
        throw unsupported(`${title}.${name}`);
      };
  },
  // Throws for options that would change the result in Node.js and are not implemented here.
  refuseOptions(title, options, ...names) {
    for (const name of names)
      if (options?.[name] !== undefined) throw unsupported(`The option ${name} of ${title}`);
  },
  // Calls a function when the running code has returned.
  soon(call) {
    Promise.resolve().then(call).catch(parts.unheard);
  },
  // Does some work when the running code has returned, and calls back with its result.
  later(call, work) {
    if (typeof call !== 'function') throw mustBe('callback', 'of type function', call);
    Promise.resolve()
      .then(work)
      .then(
        value => call(null, value),
        error => call(error)
      )
      .catch(parts.unheard);
  },
  // Decodes percent escapes; bytes that are not UTF-8 become U+FFFD.
  unescaped: text =>
    text.replace(/(?:%[0-9a-f]{2})+/gi, run =>
      Buffer.from(run.replaceAll('%', ''), 'hex').toString()
    )
});
return {};
