// The stream classes, and pipe.

const piping = {
  pipe(target, options) {
    const state = this._readableState;
    state.pipes.push(target);
    const waits = () => {
      state.awaitDrain.add(target);
      this.pause();
    };
    const drained = () => {
      state.awaitDrain.delete(target);
      if (!state.awaitDrain.size && this.listenerCount('data')) {
        state.flowing = true;
        flow(this);
      }
    };
    const data = piece => {
      if (target.write(piece) === false) waits();
    };
    const unpipe = () => this.unpipe(target),
      over = options?.end === false ? unpipe : () => target.end();
    const failed = error => {
      unpipe();
      target.removeListener('error', failed);
      if (target.listenerCount('error')) return;
      if (statesOf(target).length) fail(target, error);
      else target.emit('error', error);
    };
    const cleanUp = (from, info) => {
      if (from !== this || info?.cleaned) return;
      if (info) info.cleaned = true;
      for (const [emitter, event, call] of heard) emitter.removeListener(event, call);
      if (state.awaitDrain.has(target)) drained();
    };
    const heard = [
      [this, 'end', over],
      [this, 'data', data],
      [target, 'drain', drained],
      [target, 'error', failed],
      [target, 'close', unpipe],
      [target, 'finish', unpipe],
      [target, 'unpipe', cleanUp]
    ];
    if (state.endEmitted) soon(over);
    target.prependListener?.('error', failed);
    for (const [emitter, event, call] of heard) if (call !== failed) emitter.on(event, call);
    if (!target.prependListener) target.on('error', failed);
    target.emit('pipe', this);
    if (target.writableNeedDrain === true) waits();
    else if (!state.flowing) this.resume();
    return target;
  },
  unpipe(target) {
    const state = this._readableState,
      gone = target ? state.pipes.filter(one => one === target) : state.pipes;
    if (!gone.length) return this;
    state.pipes = state.pipes.filter(one => !gone.includes(one));
    if (!state.pipes.length) this.pause();
    for (const one of gone) one.emit('unpipe', this, { cleaned: false });
    return this;
  },
  // Wraps a legacy stream.
  wrap(old) {
    let paused = false;
    old.on('data', piece => {
      if (!this.push(piece) && old.pause) {
        paused = true;
        old.pause();
      }
    });
    old.on('end', () => this.push(null));
    old.on('error', error => fail(this, error));
    old.on('close', () => this.destroy());
    this._read = () => {
      if (paused && old.resume) {
        paused = false;
        old.resume();
      }
    };
    return this;
  }
};
const Readable = kind(
  'Readable',
  Stream,
  function (options) {
    Stream.call(this);
    this._reads(options);
    begin(this, options);
  },
  ending,
  reading,
  piping
);
const Writable = kind(
  'Writable',
  Stream,
  function (options) {
    Stream.call(this);
    this._writes(options);
    begin(this, options);
  },
  ending,
  writing
);
const Duplex = kind(
  'Duplex',
  Readable,
  function (options) {
    Stream.call(this);
    this._reads(options);
    this._writes(options);
    this.allowHalfOpen = options.allowHalfOpen !== false;
    begin(this, options);
  },
  writing
);
const isInstance = Function.prototype[Symbol.hasInstance];
Object.defineProperty(Writable, Symbol.hasInstance, {
  value(made) {
    return isInstance.call(this, made) || (this === Writable && isInstance.call(Duplex, made));
  }
});
const Transform = kind(
  'Transform',
  Duplex,
  function (options) {
    Duplex.call(this, options);
    this._readableState.sync = false;
    this._goes = null;
    // A stream with its own _final still flushes its remaining output.
    this.on('prefinish', () => {
      if (this._final !== flushed) flushed.call(this);
    });
  },
  {
    _read() {
      const go = this._goes;
      this._goes = null;
      go?.();
    },
    _write(value, encoding, done) {
      const state = this._readableState,
        before = state.length;
      this._transform(value, encoding, (error, made) => {
        if (error) {
          done(error);
          return;
        }
        if (made !== undefined && made !== null) this.push(made);
        if (state.ended || before === state.length || state.length < state.highWaterMark) done();
        else this._goes = done;
      });
    },
    _transform() {
      throw fault(
        Error,
        'ERR_METHOD_NOT_IMPLEMENTED',
        'The _transform() method is not implemented'
      );
    },
    _final: flushed
  }
);
function flushed(done) {
  const end = (error, made) => {
    if (error) {
      if (done) done(error);
      else this.destroy(error);
      return;
    }
    if (made !== undefined && made !== null) this.push(made);
    this.push(null);
    done?.();
  };
  if (typeof this._flush === 'function' && !this.destroyed) this._flush(end);
  else end();
}
const PassThrough = kind(
  'PassThrough',
  Transform,
  function (options) {
    Transform.call(this, options);
  },
  {
    _transform(value, encoding, done) {
      done(null, value);
    }
  }
);
Readable.from = (values, options) => {
  const whole = typeof values === 'string' || values instanceof Buffer,
    each = whole
      ? [values][Symbol.iterator]()
      : (values[Symbol.asyncIterator] ?? values[Symbol.iterator])?.call(values);
  if (!each) throw mustBe('iterable', 'an instance of Iterable', values);
  let busy = false;
  return new Readable({
    objectMode: true,
    highWaterMark: 1,
    ...options,
    async read() {
      if (busy) return;
      busy = true;
      try {
        for (let goes = true; goes;) {
          const { value, done } = await each.next(),
            chunk = done ? null : await value;
          if (!done && chunk === null)
            throw fault(TypeError, 'ERR_STREAM_NULL_VALUES', 'May not write null values to stream');
          goes = this.push(chunk) && !done;
        }
        busy = false;
      } catch (error) {
        this.destroy(error);
      }
    },
    destroy(error, done) {
      Promise.resolve(each.return?.()).then(
        () => done(error),
        failed => done(failed ?? error)
      );
    }
  });
};
// Conversions to and from web streams.
Readable.toWeb = stream => globalThis.ReadableStream.from(stream);
Readable.fromWeb = (stream, options) => Readable.from(stream, { objectMode: false, ...options });
Writable.toWeb = stream =>
  new globalThis.WritableStream({
    write: piece =>
      new Promise((good, bad) => {
        stream.write(piece, error => (error ? bad(error) : good()));
      }),
    close: () =>
      new Promise(good => {
        stream.end(good);
      }),
    abort: reason => {
      stream.destroy(reason);
    }
  });
