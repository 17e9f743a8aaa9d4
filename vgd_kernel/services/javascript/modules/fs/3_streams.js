// File streams: createReadStream and createWriteStream.

// These use the stream module, which is loaded by the time they are called.
const { modules } = globalThis.__parts;
const streams = new WeakMap(); // file streams, to their class names
for (const name of ['ReadStream', 'WriteStream'])
  fs[name] = {
    [name]: class {
      constructor(...args) {
        return fs['create' + name](...args);
      }
      static [Symbol.hasInstance](made) {
        return streams.get(made) === name;
      }
    }
  }[name];
// A stream's file opens after the current code returns, and closes with the stream.
const opening = (path, { fd, flags, mode, autoClose = true }) => ({
  construct(done) {
    try {
      this.fd = fd?.fd ?? fd ?? sync.open(path, flags, mode);
    } catch (error) {
      done(error);
      return;
    }
    done();
    soon(() => {
      this.emit('open', this.fd);
      this.emit('ready');
    });
  },
  destroy(error, done) {
    const file = this.fd;
    this.fd = null;
    if (file !== null && file !== undefined && autoClose) sync.close(file);
    done(error);
  }
});
const withFile = (made, more) =>
  Object.defineProperty(Object.assign(made, { fd: null, ...more }), 'pending', {
    get: () => made.fd === null
  });
fs.createReadStream = (path, opts) => {
  const { start = 0, end = Infinity, flags = 'r', ...rest } = options(opts);
  let at = start;
  const made = new modules.stream.Readable({
    ...rest,
    ...opening(pathOf(path), { ...rest, flags }),
    read(size) {
      const chunk = work('fs', 'read_at', this.fd, Math.min(size, end - at + 1), at);
      at += chunk.length;
      this.bytesRead += chunk.length;
      this.push(chunk.length ? chunk : null);
    }
  });
  streams.set(made, 'ReadStream');
  return withFile(made, { path, bytesRead: 0, close: back => made.destroy(null, back) });
};
fs.createWriteStream = (path, opts) => {
  const { flags = 'w', encoding, start, ...rest } = options(opts);
  let at = start;
  const made = new modules.stream.Writable({
    ...rest,
    ...opening(pathOf(path), { ...rest, flags }),
    defaultEncoding: encoding,
    write(bytes, _, done) {
      const count = sync.write(this.fd, bytes, 0, null, at);
      if (at !== undefined) at += count;
      this.bytesWritten += count;
      done();
    }
  });
  streams.set(made, 'WriteStream');
  const close = back => {
    if (back) made.once('close', back);
    made.end();
  };
  return withFile(made, { path, bytesWritten: 0, close });
};
globalThis.__parts.lacking(
  fs,
  'fs',
  `Dir FileReadStream FileWriteStream Utf8Stream fchown fchownSync glob globSync lchown
  lchownSync lutimes lutimesSync mkdtempDisposableSync mkstemp mkstempSync openAsBlob openAsBlobSync
  statfs statfsSync unwatchFile watch watchFile`
);
return { fs, 'fs/promises': fs.promises };
