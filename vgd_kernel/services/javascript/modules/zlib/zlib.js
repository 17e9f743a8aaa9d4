// The module zlib.

const { Buffer, isArrayBuffer, later, modules, mustBe, refuseOptions, soon } = globalThis.__parts;
function work(kind, ...args) {
  const { value, error } = ask(kind, ...args);
  if (error) throw Object.assign(new Error(error.message), { errno: 0 }, error);
  return value ?? undefined;
}
function bytesOf(value) {
  if (typeof value === 'string' || isArrayBuffer(value)) return Buffer.from(value);
  if (ArrayBuffer.isView(value))
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  const kinds = 'of type string or an instance of Buffer, TypedArray, DataView, or ArrayBuffer';
  throw mustBe('buffer', kinds, value);
}

let lastStream = 0;
const Z_NO_FLUSH = 0,
  Z_FULL_FLUSH = 3,
  Z_FINISH = 4;
const flushes = new WeakMap(); // marker chunks that request a flush, to their flush mode
function kindOf(name, title) {
  const { Transform } = modules.stream;
  const Kind = {
    [title]: function (opts) {
      if (!(this instanceof Kind)) return new Kind(opts);
      Transform.call(this, opts);
      const how = opts ?? {};
      refuseOptions('zlib', how, 'dictionary');
      this.bytesWritten = 0;
      this._last = how.finishFlush ?? Z_FINISH;
      this._handle = { close() {} }; // packages look for it
      this._given = [
        ++lastStream,
        {
          level: how.level ?? -1,
          bits: how.windowBits ?? 0,
          memory: how.memLevel ?? 8,
          strategy: how.strategy ?? 0,
          params: how.params ?? {}
        }
      ];
    }
  }[title];
  Kind.prototype = Object.create(Transform.prototype, {
    constructor: { value: Kind, writable: true, configurable: true }
  });
  return Object.assign(Kind.prototype, {
    _processChunk(bytes, flush) {
      const [number, how] = this._given;
      this.bytesWritten += bytes.length;
      return work('zlib stream', number, name, bytes, flush, how);
    },
    _transform(bytes, _, done) {
      let output;
      try {
        output = this._processChunk(bytes, flushes.get(bytes) ?? Z_NO_FLUSH);
      } catch (error) {
        done(error);
        return;
      }
      if (output.length) this.push(output);
      done();
    },
    _flush(done) {
      this._transform(last(this), null, done);
    },
    _destroy(error, done) {
      this.reset();
      done(error);
    },
    // Emit everything written so far, without ending the stream.
    flush(kind, back) {
      if (typeof kind === 'function') [kind, back] = [undefined, kind];
      if (this.writableEnded) {
        if (back) soon(back);
        return;
      }
      const piece = Buffer.alloc(0);
      flushes.set(piece, kind ?? Z_FULL_FLUSH);
      this.write(piece, back);
    },
    reset() {
      const [number, how] = this._given;
      work('zlib stream', number, name, Buffer.alloc(0), null, how);
    },
    close(back) {
      this.destroy(null, back);
    }
  }).constructor;
}
const last = stream => {
  const piece = Buffer.alloc(0);
  flushes.set(piece, stream._last);
  return piece;
};
const zlib = {
  constants: {
    Z_NO_FLUSH,
    Z_PARTIAL_FLUSH: 1,
    Z_SYNC_FLUSH: 2,
    Z_FULL_FLUSH,
    Z_FINISH,
    Z_BLOCK: 5,
    Z_OK: 0,
    Z_STREAM_END: 1,
    Z_NEED_DICT: 2,
    Z_ERRNO: -1,
    Z_STREAM_ERROR: -2,
    Z_DATA_ERROR: -3,
    Z_MEM_ERROR: -4,
    Z_BUF_ERROR: -5,
    Z_VERSION_ERROR: -6,
    Z_FILTERED: 1,
    Z_HUFFMAN_ONLY: 2,
    Z_RLE: 3,
    Z_FIXED: 4,
    Z_DEFAULT_WINDOWBITS: 15,
    Z_DEFAULT_MEMLEVEL: 8,
    Z_DEFAULT_CHUNK: 16384,
    Z_NO_COMPRESSION: 0,
    Z_BEST_SPEED: 1,
    Z_BEST_COMPRESSION: 9,
    Z_DEFAULT_COMPRESSION: -1,
    Z_DEFAULT_STRATEGY: 0,
    BROTLI_OPERATION_PROCESS: 0,
    BROTLI_OPERATION_FLUSH: 1,
    BROTLI_OPERATION_FINISH: 2,
    BROTLI_PARAM_MODE: 0,
    BROTLI_PARAM_QUALITY: 1,
    BROTLI_PARAM_LGWIN: 2,
    BROTLI_PARAM_SIZE_HINT: 5,
    BROTLI_MODE_GENERIC: 0,
    BROTLI_MODE_TEXT: 1,
    BROTLI_MODE_FONT: 2,
    BROTLI_MIN_QUALITY: 0,
    BROTLI_MAX_QUALITY: 11,
    BROTLI_DEFAULT_QUALITY: 11
  },
  crc32: (data, start = 0) => work('zlib', 'crc32', bytesOf(data), { start })
};
for (const name of [
  'gzip',
  'gunzip',
  'deflate',
  'inflate',
  'deflateRaw',
  'inflateRaw',
  'unzip',
  'brotliCompress',
  'brotliDecompress'
]) {
  const call = (data, opts = {}) => {
    refuseOptions('zlib', opts, 'dictionary', 'info');
    const { level = -1, maxOutputLength: most = 0, params = {} } = opts;
    return work('zlib', name, bytesOf(data), { level, most, params });
  };
  zlib[name + 'Sync'] = call;
  // The matching stream class, created lazily because the stream module loads later.
  const title = name[0].toUpperCase() + name.slice(1);
  let Kind = null;
  Object.defineProperty(zlib, title, {
    enumerable: true,
    get: () => (Kind ??= kindOf(name, title))
  });
  zlib['create' + title] = opts => new zlib[title](opts);
  zlib[name] = (data, opts, back) => {
    const [how, done] = typeof opts === 'function' ? [{}, opts] : [opts, back];
    later(done, () => call(data, how));
  };
}
globalThis.__parts.lacking(
  zlib,
  'zlib',
  `ZstdCompress ZstdDecompress createZstdCompress createZstdDecompress zstdCompress
  zstdCompressSync zstdDecompress zstdDecompressSync ZipBuffer ZipEntry ZipFile crc32c
  createZipArchive createZipArchiveSync getMaxZipContentSize setMaxZipContentSize zipFiles`
);
return { zlib };
