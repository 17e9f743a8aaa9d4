// Open files and folders as objects.

class FileHandle {
  constructor(fd) {
    this.fd = fd;
  }
  async read(target, ...rest) {
    const plain = !ArrayBuffer.isView(target),
      opts = plain ? (target ?? {}) : {},
      buffer = plain ? (opts.buffer ?? Buffer.alloc(opts.length ?? 16384)) : target;
    return { bytesRead: sync.read(this.fd, buffer, ...(plain ? [opts] : rest)), buffer };
  }
  async write(buffer, ...rest) {
    return { bytesWritten: sync.write(this.fd, buffer, ...rest), buffer };
  }
  async writev(buffers, position) {
    return { bytesWritten: sync.writev(this.fd, buffers, position), buffers };
  }
  async readv(buffers, position) {
    return { bytesRead: sync.readv(this.fd, buffers, position), buffers };
  }
  async close() {
    if (this.fd >= 0) sync.close(this.fd);
    this.fd = -1;
  }
  createReadStream(opts) {
    return fs.createReadStream('', { ...opts, fd: this.fd });
  }
  createWriteStream(opts) {
    return fs.createWriteStream('', { ...opts, fd: this.fd });
  }
  async [Symbol.asyncDispose]() {
    await this.close();
  }
}
for (const [name, call] of Object.entries({
  stat: 'fstat',
  truncate: 'ftruncate',
  chmod: 'fchmod',
  utimes: 'futimes',
  sync: 'fsync',
  datasync: 'fdatasync',
  readFile: 'readFile',
  writeFile: 'writeFile',
  appendFile: 'appendFile'
}))
  FileHandle.prototype[name] = async function (...args) {
    return sync[call](this.fd, ...args);
  };
fs.promises.open = async (...args) => new FileHandle(sync.open(...args));

class Dir {
  #left;
  constructor(path) {
    this.path = path;
    this.#left = sync.readdir(path, { withFileTypes: true });
  }
  readSync() {
    return this.#left.shift() ?? null;
  }
  async read() {
    return this.readSync();
  }
  closeSync() {}
  async close() {}
  async *[Symbol.asyncIterator]() {
    while (this.#left.length) yield this.readSync();
  }
}
fs.opendirSync = path => new Dir(String(path));
fs.promises.opendir = async path => fs.opendirSync(path);
fs.opendir = (path, ...rest) => later(rest.at(-1), () => fs.opendirSync(path));
