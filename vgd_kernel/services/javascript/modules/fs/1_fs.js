// The module fs; its work is done in Python.
// Source of names, results and errors: Node.js 24, documentation of "File system".

const { Buffer, ERRNO, encodingOf, fault, isArrayBuffer, isBytes, later, mustBe, promised, soon } =
  globalThis.__parts;
// Convert a system error from Python into the error that Node.js throws.
function work(kind, ...args) {
  const { value, error } = ask(kind, ...args);
  if (error)
    throw Object.assign(new Error(error.message), {
      errno: error.errno ?? -(ERRNO[error.code] ?? 0),
      ...error,
      message: error.message
    });
  return value ?? undefined;
}
function pathOf(value, name = 'path') {
  if (typeof value === 'string') {
    if (value.includes('\0'))
      throw fault(
        TypeError,
        'ERR_INVALID_ARG_VALUE',
        "The argument '" +
          name +
          "' must be a string, Uint8Array, or URL without null bytes. Received '" +
          value.replaceAll('\0', '\\x00') +
          "'"
      );
    return value;
  }
  if (isBytes(value)) return Buffer.from(value).toString();
  if (value !== null && typeof value === 'object' && value.protocol === 'file:')
    return modules.url.fileURLToPath(value);
  throw mustBe(name, 'of type string or an instance of Buffer or URL', value);
}
const fileOf = value => (typeof value === 'number' ? value : pathOf(value));
function bytesOf(
  value,
  encoding,
  name = 'data',
  what = 'of type string or an instance of Buffer, TypedArray, or DataView'
) {
  if (typeof value === 'string') return Buffer.from(value, encoding ?? undefined);
  if (ArrayBuffer.isView(value))
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  if (isArrayBuffer(value) && name === 'buffer') return Buffer.from(value);
  throw mustBe(name, what, value);
}
const options = opts => (typeof opts === 'string' ? { encoding: opts } : (opts ?? {}));
function shown(bytes, encoding) {
  if (!encoding || encoding === 'buffer') return bytes;
  if (encodingOf(encoding) === undefined)
    throw fault(
      TypeError,
      'ERR_INVALID_ARG_VALUE',
      "The argument 'encoding' is invalid encoding. Received '" + encoding + "'"
    );
  return bytes.toString(encoding);
}
const TYPES = {
  isFile: 0o100000,
  isDirectory: 0o040000,
  isSymbolicLink: 0o120000,
  isFIFO: 0o010000,
  isSocket: 0o140000,
  isCharacterDevice: 0o020000,
  isBlockDevice: 0o060000
};
class Stats {
  constructor(fields) {
    Object.assign(this, fields);
    for (const name of ['atime', 'mtime', 'ctime', 'birthtime'])
      this[name] = new Date(this[name + 'Ms']);
  }
}
class Dirent {
  constructor(name, parent, mode) {
    Object.assign(this, { name, parentPath: parent });
    Object.defineProperty(this, 'mode', { value: mode });
  }
}
for (const [name, bits] of Object.entries(TYPES))
  Stats.prototype[name] = Dirent.prototype[name] = function () {
    return (this.mode & 0o170000) === bits;
  };
const time = value => (typeof value === 'object' ? value.getTime() / 1000 : Number(value));
const stat =
  follows =>
  (path, opts = {}) => {
    try {
      return new Stats(work('fs', follows ? 'stat' : 'lstat', pathOf(path)));
    } catch (error) {
      if (opts.throwIfNoEntry === false && error.code === 'ENOENT') return undefined;
      throw error;
    }
  };
const put = flag => (file, data, opts) => {
  const { encoding, flag: openFlag = flag, mode = 0o666 } = options(opts);
  work('fs', 'write', fileOf(file), bytesOf(data, encoding), openFlag, mode);
};

const sync = {
  access: (path, mode = 0) => work('fs', 'access', pathOf(path), mode),
  appendFile: put('a'),
  writeFile: put('w'),
  chmod: (path, mode) =>
    work('fs', 'chmod', pathOf(path), typeof mode === 'string' ? parseInt(mode, 8) : mode),
  close: file => work('fs', 'close', file),
  copyFile: (from, to, mode = 0) =>
    work('fs', 'copy', pathOf(from, 'src'), pathOf(to, 'dest'), mode),
  cp: (from, to, opts = {}) =>
    work('fs', 'cp', pathOf(from, 'src'), pathOf(to, 'dest'), Boolean(opts.recursive)),
  fstat: file => new Stats(work('fs', 'fstat', file)),
  link: (from, to) => work('fs', 'link', pathOf(from, 'existingPath'), pathOf(to, 'newPath')),
  lstat: stat(false),
  stat: stat(true),
  mkdir: (path, opts) => work('fs', 'mkdir', pathOf(path), Boolean(opts?.recursive)) ?? undefined,
  mkdtemp: prefix => work('fs', 'mkdtemp', pathOf(prefix, 'prefix')),
  open: (path, flags = 'r', mode = 0o666) => work('fs', 'open', pathOf(path), flags, mode),
  read(file, target, offset = 0, length = undefined, position = null) {
    if (offset !== null && typeof offset === 'object')
      ({ offset = 0, length, position = null } = offset);
    const chunk = work(
      'fs',
      'read_at',
      file,
      length ?? target.byteLength - offset,
      position === null ? null : Number(position)
    );
    new Uint8Array(target.buffer, target.byteOffset, target.byteLength).set(chunk, offset);
    return chunk.length;
  },
  readFile: (file, opts) => {
    const { encoding, flag = 'r' } = options(opts);
    return shown(work('fs', 'read', fileOf(file), flag), encoding);
  },
  readdir(path, opts) {
    const { withFileTypes, recursive } = options(opts),
      entries = work('fs', 'readdir', pathOf(path), Boolean(recursive));
    return entries.map(([name, parent, mode]) =>
      withFileTypes ? new Dirent(name.split('/').at(-1), parent, mode) : name
    );
  },
  readlink: path => work('fs', 'readlink', pathOf(path)),
  realpath: path => work('fs', 'realpath', pathOf(path)),
  rename: (from, to) => work('fs', 'rename', pathOf(from, 'oldPath'), pathOf(to, 'newPath')),
  rm: (path, opts = {}) =>
    work('fs', 'rm', pathOf(path), Boolean(opts.recursive), Boolean(opts.force)),
  rmdir: path => work('fs', 'rmdir', pathOf(path)),
  symlink: (target, path) => work('fs', 'symlink', pathOf(target, 'target'), pathOf(path)),
  truncate: (path, length = 0) => work('fs', 'truncate', fileOf(path), length),
  ftruncate: (file, length = 0) => work('fs', 'truncate', file, length),
  chown: (path, user, group) => work('fs', 'chown', pathOf(path), user, group),
  fchmod: (file, mode) => work('fs', 'chmod', file, mode),
  futimes: (file, accessed, changed) => work('fs', 'utimes', file, time(accessed), time(changed)),
  fdatasync: file => work('fs', 'fsync', file),
  fsync: file => work('fs', 'fsync', file),
  unlink: path => work('fs', 'unlink', pathOf(path)),
  utimes: (path, accessed, changed) =>
    work('fs', 'utimes', pathOf(path), time(accessed), time(changed)),
  write(file, data, offset, length, position) {
    const text = typeof data === 'string',
      bytes = text
        ? Buffer.from(data, typeof length === 'string' ? length : undefined)
        : bytesOf(data, undefined, 'buffer').subarray(
            offset ?? 0,
            length === undefined || length === null ? undefined : (offset ?? 0) + length
          );
    return work('fs', 'write_at', file, bytes, (text ? offset : position) ?? null);
  },
  writev: (file, parts, position) => sync.write(file, Buffer.concat(parts), 0, null, position),
  readv(file, parts, position = null) {
    let count = 0;
    for (const part of parts) {
      const bytesRead = sync.read(
        file,
        part,
        0,
        part.length,
        position === null ? null : position + count
      );
      count += bytesRead;
      if (bytesRead < part.length) break;
    }
    return count;
  }
};
const fs = {
  constants: {
    F_OK: 0,
    X_OK: 1,
    W_OK: 2,
    R_OK: 4,
    COPYFILE_EXCL: 1,
    COPYFILE_FICLONE: 2,
    O_RDONLY: 0,
    O_WRONLY: 1,
    O_RDWR: 2,
    O_CREAT: 64,
    O_EXCL: 128,
    O_TRUNC: 512,
    O_APPEND: 1024
  },
  Stats,
  Dirent,
  promises: {}
};
Object.assign(fs, { F_OK: 0, X_OK: 1, W_OK: 2, R_OK: 4 });
// Each synchronous function also has a callback form and a promise form.
for (const [name, call] of Object.entries(sync)) {
  fs[name + 'Sync'] = call;
  fs.promises[name] = async (...args) => call(...args);
  fs[name] = (...args) => {
    const back = args.pop();
    if (typeof back !== 'function') throw mustBe('cb', 'of type function', back);
    pathOf(typeof args[0] === 'number' ? '' : args[0]);
    const more = /^(read|write)v?$/.test(name) ? [args[1]] : [];
    later(
      (error, value) => {
        if (error) back(error);
        else if (value === undefined || value === null) back(null);
        else back(null, value, ...more);
      },
      () => call(...args)
    );
  };
}
fs.existsSync = path => {
  try {
    sync.access(path);
    return true;
  } catch {
    return false;
  }
};
fs.exists = (path, back) => {
  later(
    (_, result) => back(result),
    () => fs.existsSync(path)
  );
};
fs.exists[promised] = async path => fs.existsSync(path);
fs.promises.constants = fs.constants;
