// The readable side of streams.

// Convert a pushed chunk to bytes or a string, in the reader's encoding.
const wrongPiece = value =>
  mustBe('chunk', 'of type string or an instance of Buffer, TypedArray, or DataView', value);
function pieceOf(state, value, encoding) {
  if (state.objectMode || value === null) return value;
  if (value === undefined) return Buffer.alloc(0);
  if (typeof value === 'string') return Buffer.from(value, encoding ?? state.defaultEncoding);
  if (value instanceof Buffer) return value;
  if (isBytes(value) || ArrayBuffer.isView(value))
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  throw wrongPiece(value);
}
const weight = (state, piece) => (state.objectMode ? 1 : piece.length);
function take(stream, value, encoding, front) {
  const state = stream._readableState;
  let piece;
  try {
    piece = pieceOf(state, value, encoding);
  } catch (error) {
    fail(stream, error);
    return false;
  }
  if (!front) state.reading = false;
  if (piece === null) end(stream, state);
  else if (front ? state.endEmitted : state.ended)
    fail(
      stream,
      front
        ? fault(Error, 'ERR_STREAM_UNSHIFT_AFTER_END_EVENT', 'stream.unshift() after end event')
        : fault(Error, 'ERR_STREAM_PUSH_AFTER_EOF', 'stream.push() after EOF')
    );
  else if (state.destroyed || state.errored) return false;
  else {
    if (state.decoder && piece instanceof Buffer) piece = state.decoder.write(piece);
    if (state.objectMode || piece.length) keep(stream, state, piece, front);
    if (!front) readMore(stream, state);
  }
  return !state.ended && (state.length < state.highWaterMark || state.length === 0);
}
function keep(stream, state, piece, front) {
  if (state.flowing && !state.length && !state.sync && stream.listenerCount('data')) {
    state.dataEmitted = true;
    stream.emit('data', piece);
    return;
  }
  state.length += weight(state, piece);
  if (front) state.buffer.unshift(piece);
  else state.buffer.push(piece);
  if (state.needReadable) announce(stream, state);
}
function end(stream, state) {
  if (state.ended) return;
  const rest = state.decoder?.end();
  if (rest) {
    state.buffer.push(rest);
    state.length += weight(state, rest);
  }
  state.ended = true;
  if (state.sync) announce(stream, state);
  else {
    state.needReadable = false;
    state.emittedReadable = true;
    emitReadable(stream, state);
  }
}
function announce(stream, state) {
  state.needReadable = false;
  if (state.emittedReadable) return;
  state.emittedReadable = true;
  soon(() => emitReadable(stream, state));
}
function emitReadable(stream, state) {
  if (!state.destroyed && !state.errored && (state.length || state.ended)) {
    stream.emit('readable');
    state.emittedReadable = false;
  }
  state.needReadable = !state.flowing && !state.ended && state.length <= state.highWaterMark;
  flow(stream);
}
function readMore(stream, state) {
  if (state.readingMore || !state.constructed) return;
  state.readingMore = true;
  soon(() => {
    while (
      !state.reading &&
      !state.ended &&
      (state.length < state.highWaterMark || (state.flowing && !state.length))
    ) {
      const before = state.length;
      stream.read(0);
      if (before === state.length) break;
    }
    state.readingMore = false;
  });
}
function flow(stream) {
  while (stream._readableState.flowing && stream.read() !== null);
}
function emitEnd(stream, state) {
  if (state.endEmitted) return;
  state.ended = true;
  soon(() => {
    if (state.errored || state.closeEmitted || state.endEmitted || state.length) return;
    state.endEmitted = true;
    stream.emit('end');
    const other = stream._writableState;
    if (stream.writable && stream.allowHalfOpen === false)
      soon(() => {
        if (stream.writable && !stream.destroyed) stream.end();
      });
    else if (
      state.autoDestroy &&
      (!other || (other.autoDestroy && (other.finished || other.writable === false)))
    )
      stream.destroy();
  });
}
function howMuch(state, size) {
  if (size <= 0 || (!state.length && state.ended)) return 0;
  if (state.objectMode) return 1;
  if (Number.isNaN(size))
    return state.flowing && state.length ? state.buffer[0].length : state.length;
  return size <= state.length ? size : state.ended ? state.length : 0;
}
function cut(state, count) {
  const { buffer } = state;
  if (state.objectMode || count === buffer[0].length) return buffer.shift();
  if (count < buffer[0].length) {
    const first = buffer[0].slice(0, count);
    buffer[0] = buffer[0].slice(count);
    return first;
  }
  const all = typeof buffer[0] === 'string' ? buffer.join('') : Buffer.concat(buffer);
  state.buffer = count < all.length ? [all.slice(count)] : [];
  return all.slice(0, count);
}
const flagged = (stream, state) => {
  state.readableListening = stream.listenerCount('readable') > 0;
  if (state.resumeScheduled && !state.paused) state.flowing = true;
  else if (stream.listenerCount('data')) stream.resume();
  else if (!state.readableListening) state.flowing = null;
};

const reading = {
  _reads(options) {
    const state = commonState(options, 'readable');
    this._readableState = Object.assign(state, {
      buffer: [],
      bufferIndex: 0,
      flowing: null,
      paused: null,
      endEmitted: false,
      reading: false,
      readingMore: false,
      needReadable: false,
      emittedReadable: false,
      readableListening: false,
      resumeScheduled: false,
      dataEmitted: false,
      decoder: null,
      encoding: null,
      pipes: [],
      awaitDrain: new Set(),
      go: stream => {
        if (state.needReadable || state.flowing) readMore(stream, state);
      }
    });
    if (options.readable === false) state.readable = false;
    if (options.encoding) this.setEncoding(options.encoding);
  },
  _read() {
    throw fault(Error, 'ERR_METHOD_NOT_IMPLEMENTED', 'The _read() method is not implemented');
  },
  push(value, encoding) {
    return take(this, value, encoding, false);
  },
  unshift(value, encoding) {
    return take(this, value, encoding, true);
  },
  setEncoding(encoding) {
    const state = this._readableState;
    state.decoder = new StringDecoder(encoding);
    state.encoding = state.decoder.encoding;
    const text = state.buffer.map(item => state.decoder.write(item)).join('');
    state.buffer = text ? [text] : [];
    state.length = text.length;
    return this;
  },
  read(size) {
    const state = this._readableState,
      requested = size === undefined ? NaN : Math.trunc(size);
    if (requested > state.highWaterMark) state.highWaterMark = 2 ** Math.ceil(Math.log2(requested));
    if (requested !== 0) state.emittedReadable = false;
    const full = state.length >= Math.max(1, state.highWaterMark);
    if (requested === 0 && state.needReadable && (full || state.ended)) {
      if (!state.length && state.ended) emitEnd(this, state);
      else announce(this, state);
      return null;
    }
    let count = howMuch(state, requested);
    if (count === 0 && state.ended) {
      if (!state.length) emitEnd(this, state);
      return null;
    }
    const more = state.needReadable || state.length - count < state.highWaterMark || !state.length,
      rests = state.ended || state.reading || state.destroyed || state.errored;
    if (more && !rests && state.constructed) {
      state.reading = state.sync = true;
      if (!state.length) state.needReadable = true;
      try {
        this._read(state.highWaterMark);
      } catch (error) {
        fail(this, error);
      }
      state.sync = false;
      if (!state.reading) count = howMuch(state, requested);
    }
    const piece = count > 0 && state.length ? cut(state, count) : null;
    if (piece === null) {
      state.needReadable = state.length <= state.highWaterMark;
      count = 0;
    } else state.length -= count;
    if (!state.length) {
      if (!state.ended) state.needReadable = true;
      if (requested !== count && state.ended) emitEnd(this, state);
    }
    if (piece !== null && !state.errored && !state.closeEmitted) {
      state.dataEmitted = true;
      this.emit('data', piece);
    }
    return piece;
  },
  on(event, call) {
    EventEmitter.prototype.on.call(this, event, call);
    const state = this._readableState;
    if (event === 'data') {
      state.readableListening = this.listenerCount('readable') > 0;
      if (state.flowing !== false) this.resume();
    } else if (event === 'readable' && !state.endEmitted && !state.readableListening) {
      state.readableListening = state.needReadable = true;
      state.flowing = state.emittedReadable = false;
      if (state.length) announce(this, state);
      else if (!state.reading) soon(() => this.read(0));
    }
    return this;
  },
  off(event, call) {
    EventEmitter.prototype.off.call(this, event, call);
    if (event === 'readable') soon(() => flagged(this, this._readableState));
    return this;
  },
  removeAllListeners(event) {
    EventEmitter.prototype.removeAllListeners.call(this, event);
    if (event === 'readable' || event === undefined) soon(() => flagged(this, this._readableState));
    return this;
  },
  resume() {
    const state = this._readableState;
    if (!state.flowing) {
      state.flowing = !state.readableListening;
      if (!state.resumeScheduled) {
        state.resumeScheduled = true;
        soon(() => {
          if (!state.reading) this.read(0);
          state.resumeScheduled = false;
          this.emit('resume');
          flow(this);
          if (state.flowing && !state.reading) this.read(0);
        });
      }
    }
    state.paused = false;
    return this;
  },
  pause() {
    const state = this._readableState;
    if (state.flowing !== false) {
      state.flowing = false;
      this.emit('pause');
    }
    state.paused = true;
    return this;
  },
  isPaused() {
    return this._readableState.paused === true || this._readableState.flowing === false;
  },
  get readable() {
    const state = this._readableState;
    return state.readable !== false && !state.destroyed && !state.errorEmitted && !state.endEmitted;
  },
  set readable(value) {
    if (this._readableState) this._readableState.readable = Boolean(value);
  },
  get readableFlowing() {
    return this._readableState.flowing;
  },
  set readableFlowing(value) {
    this._readableState.flowing = value;
  },
  get readableLength() {
    return this._readableState.length;
  },
  get readableEnded() {
    return this._readableState.endEmitted;
  },
  get readableObjectMode() {
    return this._readableState.objectMode;
  },
  get readableHighWaterMark() {
    return this._readableState.highWaterMark;
  },
  get readableEncoding() {
    return this._readableState.encoding;
  },
  get readableDidRead() {
    return this._readableState.dataEmitted;
  },
  get readableAborted() {
    const state = this._readableState;
    return state.readable !== false && (state.destroyed || state.errored) && !state.endEmitted;
  }
};
reading.addListener = reading.on;
reading.removeListener = reading.off;
