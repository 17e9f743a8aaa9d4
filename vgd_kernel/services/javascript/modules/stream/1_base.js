// The stream module's base: shared state, errors and destruction. Names, events and errors follow
// the Node.js 24 documentation of "Stream". Packages inspect `_readableState` and `_writableState`,
// so these use Node.js's field names.

const { Buffer, fault, isBytes, modules, mustBe, promised } = globalThis.__parts,
  EventEmitter = modules.events,
  { StringDecoder } = modules.string_decoder;
const { soon } = globalThis.__parts;
const mostOf = objects => (objects ? 16 : 65536);
const destroyedError = what =>
  fault(Error, 'ERR_STREAM_DESTROYED', 'Cannot call ' + what + ' after a stream was destroyed');

// The legacy Stream class; a function, so that packages can extend it with util.inherits.
function Stream(options) {
  EventEmitter.call(this, options);
}
Object.setPrototypeOf(Stream, EventEmitter);
Stream.prototype = Object.create(EventEmitter.prototype, {
  constructor: { value: Stream, writable: true, configurable: true }
});
Stream.prototype.pipe = function (target, options) {
  this.on('data', piece => {
    if (target.write(piece) === false) {
      this.pause?.();
      target.once('drain', () => this.resume?.());
    }
  });
  if (options?.end !== false) this.on('end', () => target.end());
  target.emit('pipe', this);
  return target;
};

// State shared by the readable and writable sides.
const statesOf = stream => [stream._readableState, stream._writableState].filter(Boolean);
const commonState = (options, end) => {
  const objectMode = Boolean(options.objectMode || options[end + 'ObjectMode']);
  return {
    objectMode,
    highWaterMark: Math.floor(
      options[end + 'HighWaterMark'] ?? options.highWaterMark ?? mostOf(objectMode)
    ),
    length: 0,
    sync: true,
    constructed: true,
    ended: false,
    destroyed: false,
    errored: null,
    errorEmitted: false,
    closed: false,
    closeEmitted: false,
    autoDestroy: options.autoDestroy !== false,
    emitClose: options.emitClose !== false,
    defaultEncoding: options.defaultEncoding ?? 'utf8'
  };
};
const mark = (stream, changes) => statesOf(stream).forEach(state => Object.assign(state, changes));
const noteError = (stream, error) => {
  if (error) for (const state of statesOf(stream)) state.errored ??= error;
};
function emitErrorEvent(stream, error) {
  if (statesOf(stream).some(state => state.errorEmitted)) return;
  mark(stream, { errorEmitted: true });
  stream.emit('error', error);
}
function emitCloseEvent(stream) {
  mark(stream, { closeEmitted: true });
  if (statesOf(stream).some(state => state.emitClose)) stream.emit('close');
}
function close(stream, error, call) {
  let over = false;
  const done = failed => {
    if (over) return;
    over = true;
    noteError(stream, failed);
    mark(stream, { closed: true });
    call?.(failed);
    soon(() => {
      try {
        if (failed) emitErrorEvent(stream, failed);
      } finally {
        emitCloseEvent(stream);
      }
    });
  };
  try {
    stream._destroy(error ?? null, done);
  } catch (wrong) {
    done(wrong);
  }
}
// An error destroys the stream; without autoDestroy, it is only emitted.
function fail(stream, error, sync = false) {
  if (stream.destroyed) return;
  if (statesOf(stream).some(state => state.autoDestroy)) {
    stream.destroy(error);
    return;
  }
  noteError(stream, error);
  if (sync) soon(() => emitErrorEvent(stream, error));
  else emitErrorEvent(stream, error);
}
const ending = {
  destroy(error, call) {
    const states = statesOf(this);
    if (states.some(state => state.destroyed)) {
      call?.();
      return this;
    }
    noteError(this, error);
    mark(this, { destroyed: true });
    if (states.every(state => state.constructed)) close(this, error, call);
    else this.once(CONSTRUCTED, failed => close(this, failed ?? error, call));
    return this;
  },
  _destroy(error, done) {
    done(error);
  },
  get destroyed() {
    return statesOf(this).some(state => state.destroyed);
  },
  set destroyed(value) {
    mark(this, { destroyed: value });
  },
  get closed() {
    return statesOf(this).some(state => state.closed);
  },
  get errored() {
    return statesOf(this).find(state => state.errored)?.errored ?? null;
  },
  async [Symbol.asyncDispose]() {
    if (!this.destroyed) this.destroy();
    await promises.finished(this).catch(() => {});
  }
};
const CONSTRUCTED = Symbol('constructed');
const METHODS = ['read', 'write', 'writev', 'final', 'destroy', 'construct', 'transform', 'flush'];
// Takes methods from the options. A stream with `construct` buffers its input until that finishes.
function begin(stream, options) {
  for (const name of METHODS)
    if (typeof options[name] === 'function') stream['_' + name] = options[name];
  if (options.signal) Stream.addAbortSignal(options.signal, stream);
  if (!stream._construct) return;
  mark(stream, { constructed: false });
  soon(() => {
    const done = error => {
      mark(stream, { constructed: true });
      if (stream.destroyed) stream.emit(CONSTRUCTED, error);
      else if (error) fail(stream, error, true);
      else soon(() => statesOf(stream).forEach(state => state.go(stream)));
    };
    try {
      stream._construct(error => soon(() => done(error)));
    } catch (error) {
      soon(() => done(error));
    }
  });
}
const add = (target, ...all) => {
  for (const from of all)
    Object.defineProperties(
      target.prototype,
      Object.fromEntries(
        Reflect.ownKeys(from).map(key => [
          key,
          { ...Object.getOwnPropertyDescriptor(from, key), enumerable: false }
        ])
      )
    );
  return target;
};
// Classes that are also called as functions, for util.inherits.
function kind(name, parent, make, ...parts) {
  const made = {
    [name]: function (options) {
      if (!(this instanceof made)) return new made(options);
      make.call(this, options ?? {});
    }
  }[name];
  Object.setPrototypeOf(made, parent);
  made.prototype = Object.create(parent.prototype, {
    constructor: { value: made, writable: true, configurable: true }
  });
  return add(made, ...parts);
}
