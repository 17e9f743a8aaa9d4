// The modules events and string_decoder.

function EventEmitter() {
  this._events ??= Object.create(null);
  this._eventsCount ??= 0;
  this._maxListeners ??= undefined;
}
const heard = (self, event) => self._events?.[event] ?? [];
const listener = call => {
  if (typeof call !== 'function') throw mustBe('listener', 'of type function', call);
  return call;
};
function put(self, event, all) {
  self._events ??= Object.create(null);
  if (all.length) self._events[event] = all;
  else delete self._events[event];
  self._eventsCount = Reflect.ownKeys(self._events).length;
  return self;
}
function add(self, event, call, first = false) {
  listener(call);
  if (heard(self, 'newListener').length) self.emit('newListener', event, call.listener ?? call);
  return put(self, event, first ? [call, ...heard(self, event)] : [...heard(self, event), call]);
}
function onceOf(self, event, call) {
  listener(call);
  const once = function (...args) {
    self.off(event, once);
    return call.apply(self, args);
  };
  once.listener = call;
  return once;
}
Object.assign(EventEmitter.prototype, {
  on(event, call) {
    return add(this, event, call);
  },
  prependListener(event, call) {
    return add(this, event, call, true);
  },
  once(event, call) {
    return this.on(event, onceOf(this, event, call));
  },
  prependOnceListener(event, call) {
    return add(this, event, onceOf(this, event, call), true);
  },
  off(event, call) {
    const all = [...heard(this, event)],
      at = all.findLastIndex(item => item === listener(call) || item.listener === call);
    if (at < 0) return this;
    all.splice(at, 1);
    put(this, event, all);
    if (heard(this, 'removeListener').length) this.emit('removeListener', event, call);
    return this;
  },
  emit(event, ...args) {
    const all = heard(this, event);
    if (!all.length && event === 'error') {
      if (args[0] instanceof Error) throw args[0];
      throw Object.assign(
        fault(
          Error,
          'ERR_UNHANDLED_ERROR',
          'Unhandled error. (' +
            (typeof args[0] === 'string' ? "'" + args[0] + "'" : inspect(args[0])) +
            ')'
        ),
        { context: args[0] }
      );
    }
    for (const call of [...all]) call.apply(this, args);
    return all.length > 0;
  },
  listeners(event) {
    return heard(this, event).map(call => call.listener ?? call);
  },
  rawListeners(event) {
    return [...heard(this, event)];
  },
  listenerCount(event) {
    return heard(this, event).length;
  },
  eventNames() {
    return Reflect.ownKeys(this._events ?? {});
  },
  setMaxListeners(count) {
    this._maxListeners = count;
    return this;
  },
  getMaxListeners() {
    return this._maxListeners ?? EventEmitter.defaultMaxListeners;
  },
  removeAllListeners(event) {
    if (event === undefined) {
      this._events = Object.create(null);
      this._eventsCount = 0;
      return this;
    }
    return put(this, event, []);
  }
});
EventEmitter.prototype.addListener = EventEmitter.prototype.on;
EventEmitter.prototype.removeListener = EventEmitter.prototype.off;
Object.assign(EventEmitter, {
  EventEmitter,
  defaultMaxListeners: 10,
  errorMonitor: Symbol('events.errorMonitor'),
  listenerCount: (emitter, event) => emitter.listenerCount(event),
  getEventListeners: (emitter, event) => emitter.listeners?.(event) ?? [],
  getMaxListeners: emitter => emitter.getMaxListeners?.() ?? EventEmitter.defaultMaxListeners,
  setMaxListeners: (count, ...emitters) => emitters.forEach(one => one.setMaxListeners?.(count)),
  addAbortListener(signal, call) {
    signal.addEventListener('abort', call, { once: true });
    return { [Symbol.dispose]: () => signal.removeEventListener('abort', call) };
  },
  once: (emitter, event) =>
    new Promise((ok, no) => {
      const bad = error => {
          emitter.off(event, good);
          no(error);
        },
        good = (...args) => {
          emitter.off('error', bad);
          ok(args);
        };
      emitter.once(event, good);
      if (event !== 'error') emitter.once('error', bad);
    }),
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

// -- string_decoder -----------------------------------------------------------------------------------
class StringDecoder {
  constructor(encoding = 'utf8') {
    codec(encoding);
    this.encoding = encodingOf(encoding);
    Object.defineProperty(this, 'rest', { value: [], writable: true });
  }
  write(bytes) {
    if (typeof bytes === 'string') return bytes;
    const all = this.rest.length ? Buffer.concat([this.rest, bytes]) : bytes;
    const end = wholeLength(all, this.encoding);
    this.rest = Uint8Array.from(all.subarray(end));
    return codec(this.encoding)[1](all.subarray(0, end));
  }
  end(bytes) {
    const shown = bytes === undefined ? '' : this.write(bytes),
      rest = this.rest;
    this.rest = [];
    return (
      shown +
      (rest.length
        ? this.encoding === 'utf8'
          ? '\ufffd'
          : Buffer.from(rest).toString(this.encoding)
        : '')
    );
  }
}
