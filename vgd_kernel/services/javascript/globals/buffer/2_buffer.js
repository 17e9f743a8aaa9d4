// The class Buffer.

const FROM =
  'of type string or an instance of Buffer, ArrayBuffer, or Array or an Array-like Object';
const BYTES = 'an instance of Buffer or Uint8Array';
class FastBuffer extends Uint8Array {
  toString(encoding, start, end) {
    const whole = start === undefined && end === undefined;
    return codec(encoding)[1](
      whole
        ? this
        : this.subarray(
            Math.max(0, start | 0),
            end === undefined ? this.length : Math.max(0, end | 0)
          )
    );
  }
  toLocaleString(...args) {
    return this.toString(...args);
  }
  toJSON() {
    return { type: 'Buffer', data: Array.from(this) };
  }
  inspect() {
    const rest = this.length - 50,
      more = rest > 0 ? ' ... ' + rest + ' more byte' + (rest > 1 ? 's' : '') : '';
    return '<Buffer ' + Array.from(this.subarray(0, 50), byte => HEX[byte]).join(' ') + more + '>';
  }
  [Symbol.for('nodejs.util.inspect.custom')]() {
    return this.inspect();
  }
  subarray(start = 0, end = this.length) {
    const at = value => {
      const whole = Math.trunc(Number(value)) || 0;
      return whole < 0 ? Math.max(0, this.length + whole) : Math.min(whole, this.length);
    };
    const first = at(start);
    return new FastBuffer(this.buffer, this.byteOffset + first, Math.max(0, at(end) - first));
  }
  slice(start, end) {
    return this.subarray(start, end);
  }
  equals(other) {
    if (!isBytes(other)) throw mustBe('otherBuffer', BYTES, other);
    return this.compare(other) === 0;
  }
  compare(target, targetStart = 0, targetEnd = target?.length, start = 0, end = this.length) {
    if (!isBytes(target)) throw mustBe('target', BYTES, target);
    const [a, b] = [
      Uint8Array.prototype.subarray.call(this, start, end),
      Uint8Array.prototype.subarray.call(target, targetStart, targetEnd)
    ];
    for (let i = 0; i < Math.min(a.length, b.length); i++)
      if (a[i] !== b[i]) return a[i] < b[i] ? -1 : 1;
    return Math.sign(a.length - b.length);
  }
  indexOf(value, from = 0, encoding = undefined) {
    return search(this, value, from, encoding, 1);
  }
  lastIndexOf(value, from = this.length, encoding = undefined) {
    return search(this, value, from, encoding, -1);
  }
  includes(value, from, encoding) {
    return this.indexOf(value, from, encoding) >= 0;
  }
  fill(value, start = 0, end = this.length, encoding = undefined) {
    if (typeof start === 'string') {
      encoding = start;
      start = 0;
    } else if (typeof end === 'string') {
      encoding = end;
      end = this.length;
    }
    size('offset', start);
    if (typeof value === 'number' || typeof value === 'boolean')
      return super.fill(Number(value), start, end);
    const part = typeof value === 'string' ? encode(value, encoding) : value;
    if (!part.length && value !== '')
      throw fault(
        TypeError,
        'ERR_INVALID_ARG_VALUE',
        "The argument 'value' is invalid. Received " + parts.inspect(value)
      );
    for (let i = start; i < end; i++) this[i] = part.length ? part[(i - start) % part.length] : 0;
    return this;
  }
  write(text, offset, length, encoding) {
    if (typeof text !== 'string') throw mustBe('argument', 'of type string', text);
    if (typeof offset === 'string') {
      encoding = offset;
      offset = 0;
      length = undefined;
    } else if (typeof length === 'string') {
      encoding = length;
      length = undefined;
    }
    offset ??= 0;
    for (const [name, value] of Object.entries({ offset, length: length ?? 0 }))
      if (!(value >= 0 && value <= this.length) || !Number.isInteger(value))
        throw outOfRange(
          name,
          Number.isInteger(value) ? '>= 0 && <= ' + this.length : 'an integer',
          value
        );
    const room = Math.min(length ?? Infinity, this.length - offset),
      bytes = encode(text, encoding);
    let count = Math.min(room, bytes.length);
    if (codec(encoding)[0] === utf8)
      while (count > 0 && count < bytes.length && (bytes[count] & 0xc0) === 0x80) count--; // no half characters
    this.set(count < bytes.length ? bytes.subarray(0, count) : bytes, offset);
    return count;
  }
  copy(target, targetStart, sourceStart, sourceEnd = this.length) {
    if (!isBytes(target)) throw mustBe('target', BYTES, target);
    const whole = (name, value, most = Infinity) => {
      const integer = Math.trunc(value) || 0;
      if (integer >= 0 && integer <= most) return integer;
      throw outOfRange(name, '>= 0' + (most < Infinity ? ' && <= ' + most : ''), integer);
    };
    const at = whole('targetStart', targetStart),
      start = whole('sourceStart', sourceStart, this.length),
      end = Math.min(whole('sourceEnd', sourceEnd), start + target.length - at);
    if (end <= start) return 0;
    const part = Uint8Array.prototype.subarray.call(this, start, end);
    target.set(part, at);
    return part.length;
  }
  get parent() {
    return this.buffer;
  }
  get offset() {
    return this.byteOffset;
  }
}
function search(buffer, value, from, encoding, step) {
  if (typeof from === 'string') {
    encoding = from;
    from = undefined;
  }
  const needle =
    typeof value === 'number'
      ? [value & 255]
      : typeof value === 'string'
        ? encode(value, encoding)
        : value;
  if (typeof needle !== 'object' || needle === null || !(isBytes(needle) || Array.isArray(needle)))
    throw mustBe(
      'value',
      'one of type number or string or an instance of Buffer or Uint8Array',
      value
    );
  let at = Math.trunc(Number(from ?? (step > 0 ? 0 : buffer.length)));
  if (Number.isNaN(at)) at = step > 0 ? 0 : buffer.length;
  if (at < 0) at += buffer.length;
  if (at < 0) {
    if (step < 0) return -1;
    at = 0;
  }
  if (!needle.length) return Math.min(at, buffer.length);
  const last = buffer.length - needle.length;
  for (let i = step > 0 ? at : Math.min(at, last); i >= 0 && i <= last; i += step) {
    let n = 0;
    if (step > 0 && buffer[i] !== needle[0]) {
      i = Uint8Array.prototype.indexOf.call(buffer, needle[0], i + 1);
      if (i < 0 || i > last) return -1;
    }
    while (n < needle.length && buffer[i + n] === needle[n]) n++;
    if (n === needle.length) return i;
  }
  return -1;
}

// -- numbers in bytes -------------------------------------------------------------------------
function outside(buffer, offset, count) {
  if (typeof offset !== 'number') return mustBe('offset', 'of type number', offset);
  if (!Number.isInteger(offset)) return outOfRange('offset', 'an integer', offset);
  if (buffer.length < count)
    return fault(
      RangeError,
      'ERR_BUFFER_OUT_OF_BOUNDS',
      'Attempt to access memory outside buffer bounds'
    );
  return outOfRange('offset', '>= 0 and <= ' + (buffer.length - count), offset);
}
const bounded = (buffer, offset, count) => {
  if (
    typeof offset !== 'number' ||
    buffer[offset] === undefined ||
    buffer[offset + count - 1] === undefined
  )
    throw outside(buffer, offset, count);
};
function fits(value, bits, signed, big) {
  const [low, high] = signed
    ? [-(2n ** BigInt(bits - 1)), 2n ** BigInt(bits - 1) - 1n]
    : [0n, 2n ** BigInt(bits) - 1n];
  const n = big ? 'n' : '';
  if (!(value > high || value < low)) return;
  const range =
    bits <= 32
      ? '>= ' + low + ' and <= ' + high
      : signed
        ? '>= -(2' + n + ' ** ' + (bits - 1) + n + ') and < 2' + n + ' ** ' + (bits - 1) + n
        : '>= 0' + n + ' and < 2' + n + ' ** ' + bits + n;
  throw outOfRange('value', range, value);
}
const view = buffer => new DataView(buffer.buffer, buffer.byteOffset, buffer.byteLength);
const proto = FastBuffer.prototype;
for (const [name, method, count] of [
  ['UInt8', 'Uint8', 1],
  ['Int8', 'Int8', 1],
  ['UInt16', 'Uint16', 2],
  ['Int16', 'Int16', 2],
  ['UInt32', 'Uint32', 4],
  ['Int32', 'Int32', 4],
  ['Float', 'Float32', 4],
  ['Double', 'Float64', 8],
  ['BigInt64', 'BigInt64', 8],
  ['BigUInt64', 'BigUint64', 8]
]) {
  for (const end of count === 1 ? [''] : ['LE', 'BE']) {
    const whole = !/^[FD]/.test(name),
      big = name.startsWith('Big');
    const read = function (offset = 0) {
      bounded(this, offset, count);
      return view(this)['get' + method](offset, end === 'LE');
    };
    const write = function (value, offset = 0) {
      if (!big) value = +value;
      if (whole) fits(value, count * 8, !name.includes('U'), big);
      bounded(this, offset, count);
      view(this)['set' + method](offset, value, end === 'LE');
      return offset + count;
    };
    for (const spelled of new Set([name, name.replace('UInt', 'Uint')])) {
      proto['read' + spelled + end] = read;
      proto['write' + spelled + end] = write;
    }
  }
}
for (const end of ['LE', 'BE'])
  for (const signed of [false, true]) {
    const order = (offset, count) =>
      Array.from({ length: count }, (_, i) => offset + (end === 'BE' ? i : count - 1 - i));
    const counted = count => {
      if (typeof count !== 'number') throw mustBe('byteLength', 'of type number', count);
      if (!Number.isInteger(count)) throw outOfRange('byteLength', 'an integer', count);
      if (count < 1 || count > 6) throw outOfRange('byteLength', '>= 1 and <= 6', count);
    };
    const read = function (offset, count) {
      if (offset === undefined) throw mustBe('offset', 'of type number', offset);
      counted(count);
      bounded(this, offset, count);
      const unsigned = order(offset, count).reduce((sum, i) => sum * 256 + this[i], 0);
      return signed && unsigned >= 2 ** (count * 8 - 1) ? unsigned - 2 ** (count * 8) : unsigned;
    };
    const write = function (value, offset, count) {
      value = +value;
      counted(count);
      fits(value, count * 8, signed, false);
      bounded(this, offset, count);
      let rest = value < 0 ? value + 2 ** (count * 8) : value;
      for (const i of order(offset, count).reverse()) {
        this[i] = rest % 256;
        rest = Math.floor(rest / 256);
      }
      return offset + count;
    };
    for (const spelled of signed ? ['Int'] : ['UInt', 'Uint']) {
      proto['read' + spelled + end] = read;
      proto['write' + spelled + end] = write;
    }
  }
for (const bits of [16, 32, 64])
  proto['swap' + bits] = function () {
    if (this.length % (bits / 8))
      throw fault(
        RangeError,
        'ERR_INVALID_BUFFER_SIZE',
        'Buffer size must be a multiple of ' + bits + '-bits'
      );
    for (let i = 0; i < this.length; i += bits / 8)
      Uint8Array.prototype.subarray.call(this, i, i + bits / 8).reverse();
    return this;
  };
for (const name of Object.keys(CODECS)) {
  proto[name + 'Slice'] = function (start, end) {
    return this.toString(name, start, end);
  };
  proto[name + 'Write'] = function (text, offset, length) {
    return this.write(text, offset, length, name);
  };
}

function Buffer(value, encoding, length) {
  return typeof value === 'number' ? Buffer.alloc(value) : Buffer.from(value, encoding, length);
}
Buffer.prototype = proto;
Object.defineProperty(proto, 'constructor', {
  value: Buffer,
  writable: true,
  configurable: true
});
Object.setPrototypeOf(Buffer, Uint8Array);
Object.defineProperty(Buffer, Symbol.species, { get: () => FastBuffer });
const boxed = value =>
  value.valueOf !== undefined && value.valueOf() !== value && value.valueOf() !== null
    ? value.valueOf()
    : value[Symbol.toPrimitive]?.('string');
Object.assign(Buffer, {
  poolSize: 65536,
  from(value, encoding, length) {
    if (typeof value === 'string') return new FastBuffer(encode(value, encoding));
    if (typeof value !== 'object' || value === null)
      throw mustBe('The first argument', FROM, value);
    if (isArrayBuffer(value)) return new FastBuffer(value, encoding, length);
    if (ArrayBuffer.isView(value) || Array.isArray(value)) return new FastBuffer(value);
    if (value.type === 'Buffer' && Array.isArray(value.data)) return new FastBuffer(value.data);
    if (typeof value.length === 'number' && tagOf(value) !== '[object String]')
      return new FastBuffer(Array.from(value));
    const inner = boxed(value);
    if (inner === undefined || inner === null) throw mustBe('The first argument', FROM, value);
    return Buffer.from(inner, encoding, length);
  },
  alloc(count, fill, encoding) {
    const made = new FastBuffer(size('size', count));
    return fill === undefined || fill === 0 || !count ? made : made.fill(fill, encoding);
  },
  allocUnsafe: count => new FastBuffer(size('size', count)),
  allocUnsafeSlow: count => new FastBuffer(size('size', count)),
  of: (...items) => new FastBuffer(items),
  copyBytesFrom: (array, offset = 0, length = array.length - offset) => {
    const part = array.slice(offset, offset + length);
    return new FastBuffer(part.buffer, part.byteOffset, part.byteLength);
  },
  isBuffer: value => value instanceof FastBuffer,
  isEncoding: name => typeof name === 'string' && encodingOf(name) !== undefined,
  byteLength(value, encoding) {
    if (typeof value === 'string')
      return encodingOf(encoding) === 'hex'
        ? value.length >> 1
        : encode(value, encodingOf(encoding)).length;
    if (ArrayBuffer.isView(value) || isArrayBuffer(value)) return value.byteLength;
    throw mustBe('string', 'of type string or an instance of Buffer or ArrayBuffer', value);
  },
  concat(list, length) {
    if (!Array.isArray(list)) throw mustBe('list', 'an instance of Array', list);
    list.forEach((item, i) => {
      if (!isBytes(item)) throw mustBe('list[' + i + ']', BYTES, item);
    });
    const all = new FastBuffer(length ?? list.reduce((n, b) => n + b.length, 0));
    let at = 0;
    for (const item of list) {
      if (at >= all.length) break;
      all.set(Uint8Array.prototype.subarray.call(item, 0, all.length - at), at);
      at += item.length;
    }
    return all;
  },
  compare(a, b) {
    if (!isBytes(a)) throw mustBe('buf1', BYTES, a);
    if (!isBytes(b)) throw mustBe('buf2', BYTES, b);
    return proto.compare.call(a, b);
  }
});
globalThis.__parts = Object.assign(parts, {
  HEX,
  Buffer,
  codec,
  encodingOf,
  fault,
  isArrayBuffer,
  isBytes,
  mustBe,
  outOfRange,
  size,
  tagOf,
  tagged,
  thrown,
  utf8,
  wholeLength
});
