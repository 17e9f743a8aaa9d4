// The writable side of streams.

const nothing = () => {};
function hand(stream, state, together, count, piece, encoding, call) {
  state.writelen = count;
  state.writecb = call;
  state.writing = state.sync = true;
  const done = error => written(stream, state, error);
  try {
    if (state.destroyed) done(destroyedError('write'));
    else if (together) stream._writev(piece, done);
    else stream._write(piece, encoding, done);
  } catch (error) {
    done(error);
  }
  state.sync = false;
}
function written(stream, state, error) {
  const { sync, writecb: call } = state;
  if (call === null) {
    fail(stream, fault(Error, 'ERR_MULTIPLE_CALLBACK', 'Callback called multiple times'));
    return;
  }
  state.writing = false;
  state.writecb = null;
  state.length -= state.writelen;
  state.writelen = 0;
  if (error) {
    noteError(stream, error);
    const after = () => {
      state.pendingcb--;
      call(error);
      drop(state);
      fail(stream, error);
    };
    if (sync) soon(after);
    else after();
    return;
  }
  work(stream, state);
  const after = () => {
    if (!state.ending && !stream.destroyed && !state.length && state.needDrain) {
      state.needDrain = false;
      stream.emit('drain');
    }
    state.pendingcb--;
    call(null);
    if (state.destroyed) drop(state);
    finishMaybe(stream, state);
  };
  if (sync) soon(after);
  else after();
}
// Write the buffered chunks, in one batch if the stream supports it.
function work(stream, state) {
  if (state.corked || state.working || state.writing || state.destroyed || !state.constructed)
    return;
  state.working = true;
  while (state.buffered.length && !state.writing) {
    if (state.buffered.length > 1 && stream._writev) {
      const all = state.buffered.splice(0),
        pieces = all.map(({ chunk, encoding }) => ({ chunk, encoding }));
      state.pendingcb -= all.length - 1;
      pieces.allBuffers = all.every(({ chunk }) => chunk instanceof Buffer);
      const call = error => all.forEach(one => one.callback(error));
      hand(stream, state, true, state.length, pieces, '', call);
    } else {
      const { chunk, encoding, callback } = state.buffered.shift();
      hand(stream, state, false, weight(state, chunk), chunk, encoding, callback);
    }
  }
  state.working = false;
}
// Fail the callbacks of pending writes.
function drop(state) {
  if (state.writing) return;
  for (const { chunk, callback } of state.buffered.splice(0)) {
    state.length -= weight(state, chunk);
    callback(state.errored ?? destroyedError('write'));
  }
  for (const call of state.onFinished.splice(0)) call(state.errored ?? destroyedError('end'));
}
const mayFinish = state =>
  state.ending &&
  !state.destroyed &&
  state.constructed &&
  !state.length &&
  !state.errored &&
  !state.buffered.length &&
  !state.finished &&
  !state.writing &&
  !state.errorEmitted &&
  !state.closeEmitted;
function finish(stream, state) {
  state.pendingcb--;
  state.finished = true;
  for (const call of state.onFinished.splice(0)) call(null);
  stream.emit('finish');
  const other = stream._readableState;
  if (
    state.autoDestroy &&
    (!other || (other.autoDestroy && (other.endEmitted || other.readable === false)))
  )
    stream.destroy();
}
function finalize(stream, state) {
  let called = false;
  const done = error => {
    if (called) return;
    called = true;
    state.pendingcb--;
    if (error) {
      for (const call of state.onFinished.splice(0)) call(error);
      fail(stream, error, state.sync);
    } else if (mayFinish(state)) {
      state.prefinished = true;
      stream.emit('prefinish');
      state.pendingcb++;
      soon(() => finish(stream, state));
    }
  };
  state.sync = true;
  state.pendingcb++;
  try {
    stream._final(done);
  } catch (error) {
    done(error);
  }
  state.sync = false;
}
function finishMaybe(stream, state, sync = false) {
  if (!mayFinish(state)) return;
  if (!state.prefinished && !state.finalCalled) {
    if (typeof stream._final === 'function') {
      state.finalCalled = true;
      finalize(stream, state);
    } else {
      state.prefinished = true;
      stream.emit('prefinish');
    }
  }
  if (state.pendingcb) return;
  state.pendingcb++;
  if (!sync) {
    if (mayFinish(state)) finish(stream, state);
    else state.pendingcb--;
    return;
  }
  soon(() => {
    if (mayFinish(state)) finish(stream, state);
    else state.pendingcb--;
  });
}

const writing = {
  _writes(options) {
    const state = commonState(options, 'writable');
    this._writableState = Object.assign(state, {
      decodeStrings: options.decodeStrings !== false,
      buffered: [],
      onFinished: [],
      corked: 0,
      pendingcb: 0,
      writelen: 0,
      writecb: null,
      writing: false,
      working: false,
      needDrain: false,
      ending: false,
      finished: false,
      prefinished: false,
      finalCalled: false,
      go: stream => {
        work(stream, state);
        finishMaybe(stream, state);
      }
    });
    if (options.writable === false) state.writable = false;
  },
  _write(piece, encoding, done) {
    if (this._writev) this._writev([{ chunk: piece, encoding }], done);
    else throw fault(Error, 'ERR_METHOD_NOT_IMPLEMENTED', 'The _write() method is not implemented');
  },
  write(value, encoding, call) {
    const state = this._writableState;
    if (typeof encoding === 'function') [encoding, call] = [undefined, encoding];
    let piece = value,
      used = encoding ?? state.defaultEncoding;
    if (value === null)
      throw fault(TypeError, 'ERR_STREAM_NULL_VALUES', 'May not write null values to stream');
    if (!state.objectMode) {
      if (value === undefined) throw wrongPiece(value);
      if (typeof value !== 'string' || state.decodeStrings) {
        piece = pieceOf(state, value, used);
        used = 'buffer';
      }
    }
    const done = typeof call === 'function' ? call : nothing;
    const error = state.ending
      ? fault(Error, 'ERR_STREAM_WRITE_AFTER_END', 'write after end')
      : state.destroyed
        ? destroyedError('write')
        : null;
    if (error) {
      soon(() => done(error));
      fail(this, error, true);
      return false;
    }
    const count = weight(state, piece);
    state.pendingcb++;
    state.length += count;
    const goes = state.length < state.highWaterMark;
    state.needDrain ||= !goes;
    if (state.writing || state.corked || state.errored || !state.constructed)
      state.buffered.push({ chunk: piece, encoding: used, callback: done });
    else hand(this, state, false, count, piece, used, done);
    return goes && !state.errored && !state.destroyed;
  },
  end(value, encoding, call) {
    const state = this._writableState;
    if (typeof value === 'function') [value, encoding, call] = [undefined, undefined, value];
    else if (typeof encoding === 'function') [encoding, call] = [undefined, encoding];
    let error = null;
    if (value !== undefined && value !== null) writing.write.call(this, value, encoding);
    if (state.corked) {
      state.corked = 1;
      this.uncork();
    }
    if (!state.errored && !state.ending) {
      state.ending = true;
      finishMaybe(this, state, true);
      state.ended = true;
    } else if (state.finished)
      error = fault(
        Error,
        'ERR_STREAM_ALREADY_FINISHED',
        'Cannot call end after a stream was finished'
      );
    else if (state.destroyed) error = destroyedError('end');
    if (typeof call === 'function') {
      if (error) soon(() => call(error));
      else if (state.finished) soon(call);
      else state.onFinished.push(call);
    }
    return this;
  },
  destroy(error, call) {
    const state = this._writableState;
    if (!state.destroyed && (state.buffered.length || state.onFinished.length))
      soon(() => drop(state));
    ending.destroy.call(this, error, call);
    return this;
  },
  cork() {
    this._writableState.corked++;
  },
  uncork() {
    const state = this._writableState;
    if (!state.corked) return;
    state.corked--;
    work(this, state);
  },
  setDefaultEncoding(encoding) {
    this._writableState.defaultEncoding = String(encoding).toLowerCase();
    return this;
  },
  get writable() {
    const state = this._writableState;
    return state.writable !== false && !state.destroyed && !state.errored && !state.ending;
  },
  set writable(value) {
    if (this._writableState) this._writableState.writable = Boolean(value);
  },
  get writableFinished() {
    return this._writableState.finished;
  },
  get writableEnded() {
    return this._writableState.ending;
  },
  get writableLength() {
    return this._writableState.length;
  },
  get writableNeedDrain() {
    const state = this._writableState;
    return !state.destroyed && !state.ending && state.needDrain;
  },
  get writableCorked() {
    return this._writableState.corked;
  },
  get writableObjectMode() {
    return this._writableState.objectMode;
  },
  get writableHighWaterMark() {
    return this._writableState.highWaterMark;
  },
  get writableAborted() {
    const state = this._writableState;
    return state.writable !== false && (state.destroyed || state.errored) && !state.finished;
  }
};
