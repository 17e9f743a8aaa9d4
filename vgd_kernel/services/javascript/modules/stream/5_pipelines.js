// Stream utilities: finished, pipeline, compose, and the array-like methods.

const premature = () => fault(Error, 'ERR_STREAM_PREMATURE_CLOSE', 'Premature close');
const isStream = value => typeof value?.pipe === 'function' || typeof value?.write === 'function';
// Calls back when the requested sides of a stream have ended, waiting for 'close' if it emits that.
function finished(stream, options, back) {
  if (typeof options === 'function') [options, back] = [{}, options];
  const [reader, writer] = [stream._readableState, stream._writableState];
  const reads = options.readable ?? (reader ? reader.readable !== false : stream.readable === true),
    writes = options.writable ?? (writer ? writer.writable !== false : stream.writable === true);
  const hasRead = () => !reads || (reader ? reader.endEmitted : ended),
    hasWritten = () => !writes || (writer ? writer.finished : done),
    emitsClose = statesOf(stream).some(state => state.autoDestroy && state.emitClose);
  let ended = false,
    done = false,
    over = false;
  const settle = error => {
    if (over) return;
    over = true;
    back.call(stream, error);
  };
  const check = () => {
    const both = (reads || !reader) && (writes || !writer);
    if (hasRead() && hasWritten() && !(emitsClose && both && !stream.closed)) settle();
  };
  const closed = () => {
    if (stream.errored) settle(stream.errored);
    else if (hasRead() && hasWritten()) settle();
    else settle(premature());
  };
  const handlers = {
    end() {
      ended = true;
      check();
    },
    finish() {
      done = true;
      check();
    },
    error: settle,
    close: closed
  };
  if (options.error === false) delete handlers.error;
  for (const [event, call] of Object.entries(handlers)) stream.on(event, call);
  const stop = () => {
    over = true;
    for (const [event, call] of Object.entries(handlers)) stream.removeListener(event, call);
  };
  if (stream.closed || (stream.errored && stream.destroyed)) soon(closed);
  else if (statesOf(stream).length && (reads || writes) && hasRead() && hasWritten()) soon(check);
  if (options.signal) {
    const end = () => settle(abortError(options.signal));
    if (options.signal.aborted) soon(end);
    else options.signal.addEventListener('abort', end, { once: true });
  }
  return stop;
}
const abortError = signal =>
  Object.assign(new Error('The operation was aborted', { cause: signal.reason }), {
    name: 'AbortError',
    code: 'ABORT_ERR'
  });
async function* pieces(stream, { destroyOnReturn = true } = {}) {
  let wake = () => {},
    state, // undefined while running, then null or an error
    failed = false;
  const next = () => wake();
  stream.on('readable', next);
  const stop = finished(stream, { writable: false }, error => {
    state = error ?? null;
    wake();
  });
  try {
    for (;;) {
      const piece = stream.destroyed ? null : stream.read();
      if (piece !== null) yield piece;
      else if (state) throw state;
      else if (state === null) return;
      else
        await new Promise(good => {
          wake = good;
        });
    }
  } catch (error) {
    failed = true;
    throw error;
  } finally {
    if ((failed || destroyOnReturn) && (state === undefined || stream._readableState.autoDestroy))
      stream.destroy();
    else {
      stream.off('readable', next);
      stop();
    }
  }
}

// Pipes each stage into the next: streams, iterables, and functions between iterables. Returns the
// last stage's output and the final outcome.
function chain(stages, { end = true, signal } = {}) {
  const streams = new Set(),
    waits = [];
  let failed = null;
  const stop = error => {
    failed ??= error ?? premature();
    for (const stream of streams) stream.destroy?.(failed);
  };
  const follow = (stream, sides) => {
    streams.add(stream);
    waits.push(
      new Promise(good => {
        finished(stream, sides, error => {
          if (error) stop(error);
          good();
        });
      })
    );
  };
  const pump = async (from, to) => {
    try {
      for await (const piece of from) {
        if (failed) return;
        if (!to.write(piece)) await drained(to);
      }
      if (end) to.end();
    } catch (error) {
      stop(error);
    }
  };
  const drained = to =>
    new Promise(good => {
      for (const event of ['drain', 'close', 'error']) to.once(event, good);
    });
  let now = null,
    value;
  stages.forEach((stage, i) => {
    const last = i === stages.length - 1;
    if (typeof stage === 'function') {
      const made = stage(...(i ? [now] : []), { signal });
      if (last && typeof made?.then === 'function') {
        waits.push(
          made.then(result => {
            value = result;
          }, stop)
        );
        now = made;
      } else now = made;
      if (last && typeof now?.then !== 'function') {
        const out = new PassThrough({ objectMode: true });
        follow(out, { readable: false });
        pump(now, out);
        now = out;
      }
      return;
    }
    if (!isStream(stage)) {
      now = stage;
      return;
    }
    follow(stage, { readable: !last && i >= 0, writable: i > 0 });
    if (i && isStream(now)) now.pipe(stage, { end });
    else if (i) pump(now, stage);
    now = stage;
  });
  if (signal) {
    const abort = () => stop(abortError(signal));
    if (signal.aborted) soon(abort);
    else signal.addEventListener('abort', abort, { once: true });
  }
  const through = Promise.all(waits).then(() => {
    if (failed) throw failed;
    return value;
  });
  return { last: now, through };
}
function pipeline(...args) {
  const back = args.pop();
  if (typeof back !== 'function')
    throw mustBe('streams[stream.length - 1]', 'of type function', back);
  const { last, through } = chain(args.flat());
  through.then(
    value => soon(() => back(undefined, value)),
    error => soon(() => back(error))
  );
  return last;
}
const promises = {
  finished: (stream, options = {}) =>
    new Promise((good, bad) => {
      finished(stream, options, error => (error ? bad(error) : good()));
    }),
  pipeline: async (...args) => {
    const options = args.at(-1),
      plain = options && !isStream(options) && Object.getPrototypeOf(options) !== null;
    const how = plain && ('end' in options || 'signal' in options) ? args.pop() : {};
    return chain(args.flat(), how).through;
  }
};
finished[promised] = promises.finished;
pipeline[promised] = promises.pipeline;

// One duplex stream that writes to the first stage and reads from the last.
function joined(head, tail) {
  const made = new Duplex({
    objectMode: true,
    write(piece, _, done) {
      if (head.write(piece)) done();
      else head.once('drain', done);
    },
    final(done) {
      head.end();
      done();
    },
    read() {
      tail.resume();
    },
    destroy(error, done) {
      for (const one of [head, tail]) one.destroy(error);
      done(error);
    }
  });
  tail.on('data', piece => {
    if (!made.push(piece)) tail.pause();
  });
  tail.on('end', () => made.push(null));
  for (const one of [head, tail]) one.on('error', error => made.destroy(error));
  return made;
}
const compose = (...stages) => {
  const head = new PassThrough({ objectMode: true }),
    { last, through } = chain([head, ...stages]);
  through.catch(() => {});
  return joined(head, last);
};
Duplex.from = body => {
  if (body instanceof Duplex) return body;
  if (typeof body === 'function') return compose(body);
  if (body?.readable && typeof body.readable === 'object')
    return joined(body.writable, body.readable);
  return Readable.from(typeof body?.then === 'function' ? [body] : body);
};

const through = change =>
  function (call, options) {
    return Readable.from(change(this, call, options));
  };
const operators = {
  [Symbol.asyncIterator]() {
    return pieces(this);
  },
  iterator(options) {
    return pieces(this, options);
  },
  compose(stage) {
    return compose(this, stage);
  },
  map: through(async function* (all, call) {
    for await (const one of all) yield call(one, {});
  }),
  filter: through(async function* (all, call) {
    for await (const one of all) if (await call(one, {})) yield one;
  }),
  flatMap: through(async function* (all, call) {
    for await (const one of all) yield* await call(one, {});
  }),
  take: through(async function* (all, count) {
    if (count > 0)
      for await (const one of all) {
        yield one;
        if (--count <= 0) return;
      }
  }),
  drop: through(async function* (all, count) {
    for await (const one of all) if (count-- <= 0) yield one;
  }),
  async toArray() {
    const all = [];
    for await (const one of this) all.push(one);
    return all;
  },
  async forEach(call) {
    for await (const one of this) await call(one, {});
  },
  async find(call) {
    for await (const one of this) if (await call(one, {})) return one;
  },
  async some(call) {
    for await (const one of this) if (await call(one, {})) return true;
    return false;
  },
  async every(call) {
    return !(await this.some(async one => !(await call(one, {}))));
  },
  async reduce(call, ...start) {
    let [sum] = start,
      begun = start.length > 0;
    for await (const one of this) {
      sum = begun ? await call(sum, one, {}) : one;
      begun = true;
    }
    if (!begun) throw new TypeError('Reduce of an empty stream requires an initial value');
    return sum;
  }
};
add(Readable, operators);
Object.assign(Stream, {
  Stream,
  Readable,
  Writable,
  Duplex,
  Transform,
  PassThrough,
  finished,
  pipeline,
  compose,
  promises,
  isDisturbed: stream => Boolean(stream.readableDidRead || stream.readableAborted),
  isErrored: stream => Boolean(stream.errored),
  isReadable: stream => (isStream(stream) ? Boolean(stream.readable) : null),
  isWritable: stream => (isStream(stream) ? Boolean(stream.writable) : null),
  getDefaultHighWaterMark: mostOf,
  addAbortSignal(signal, stream) {
    const stop = () => stream.destroy(abortError(signal));
    if (signal.aborted) stop();
    else signal.addEventListener('abort', stop, { once: true });
    return stream;
  }
});
