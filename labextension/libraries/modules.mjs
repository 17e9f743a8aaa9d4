// Node.js's `assert`, `events`, `path` and `stream`, for function nodes on a machine without it.
import assert from 'assert';
import events from 'events';
import path from 'path-unified';
import stream from 'readable-stream';

const { fault, isError, modules, util } = globalThis.__parts;
const { win32 } = path;

// What Node.js has gained since these packages were taken from it.
stream.Stream.setDefaultHighWaterMark(false, 65536);
Object.defineProperty(assert.AssertionError, 'name', { value: 'AssertionError' });
Object.assign(path, {
  posix: path,
  win32,
  matchesGlob(input, pattern) {
    const source = pattern
      .replace(/[.+^$()|\\]/g, '\\$&')
      .replace(/\*\*\/?|\*|\?|\{[^}]*\}/g, mark =>
        mark.startsWith('**')
          ? '(?:.*)'
          : mark === '*'
            ? '[^/]*'
            : mark === '?'
              ? '[^/]'
              : '(?:' + mark.slice(1, -1).replaceAll(',', '|') + ')'
      );
    return new RegExp('^' + source + '$').test(input);
  }
});
Object.assign(events, {
  getEventListeners: (emitter, event) => emitter.listeners?.(event) ?? [],
  getMaxListeners: emitter => emitter.getMaxListeners?.() ?? events.defaultMaxListeners,
  setMaxListeners: (count, ...emitters) => emitters.forEach(one => one.setMaxListeners?.(count)),
  addAbortListener(signal, call) {
    signal.addEventListener('abort', call, { once: true });
    return { [Symbol.dispose]: () => signal.removeEventListener('abort', call) };
  },
  async *on(emitter, event) {
    const held = [];
    let wake = () => {};
    const call = (...args) => {
      held.push(args);
      wake();
    };
    emitter.on(event, call);
    try {
      for (;;) {
        while (held.length) yield held.shift();
        await new Promise(ok => {
          wake = ok;
        });
      }
    } finally {
      emitter.off(event, call);
    }
  }
});
const { emit } = events.prototype;
events.prototype.emit = function (type, ...args) {
  if (type !== 'error' || this.listenerCount(type)) return emit.call(this, type, ...args);
  if (isError(args[0])) throw args[0]; // also from another realm
  throw fault(Error, 'ERR_UNHANDLED_ERROR', `Unhandled error. (${util.inspect(args[0])})`);
};

Object.assign(modules, {
  assert,
  'assert/strict': assert.strict,
  events,
  path,
  'path/posix': path,
  'path/win32': win32,
  stream: stream.Stream,
  'stream/promises': stream.Stream.promises
});
