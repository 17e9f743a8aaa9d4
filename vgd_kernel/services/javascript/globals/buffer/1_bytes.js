// String encodings for Buffer, and Node.js-style errors. Names, results and errors follow the
// Node.js 24 documentation of "Buffer" and "Errors". The scripts share their exports through
// __parts.

const HEX = Array.from({ length: 256 }, (_, i) => i.toString(16).padStart(2, '0'));
const { toBase64, toHex } = Uint8Array.prototype;
const B64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
const B64_VALUES = new Uint8Array(128).fill(255);
for (let i = 0; i < 64; i++) B64_VALUES[B64.charCodeAt(i)] = i;
B64_VALUES[45] = 62;
B64_VALUES[95] = 63; // - and _ of URLs

// Each function has its own realm, so instanceof is unreliable for its values.
const tagOf = value => Object.prototype.toString.call(value);
const tagged = (Kind, tag) => value =>
  value instanceof Kind || (typeof value === 'object' && value !== null && tagOf(value) === tag);
const isBytes = tagged(Uint8Array, '[object Uint8Array]'),
  isArrayBuffer = value =>
    tagged(ArrayBuffer, '[object ArrayBuffer]')(value) ||
    tagOf(value) === '[object SharedArrayBuffer]';

// `thrown` mimics errors from Node.js's C++ code; `fault` mimics those from its JavaScript code,
// whose message includes the error code.
const thrown = (Kind, code, text) => Object.assign(new Kind(text), { code });
function fault(Kind, code, text) {
  const error = thrown(Kind, code, text),
    named = Kind.name + ' [' + code + ']';
  error.stack = error.stack.replace(Kind.name, named);
  return Object.defineProperty(error, 'toString', {
    value() {
      return named + ': ' + this.message;
    }
  });
}
// Errors show values as util.inspect does, which is loaded only for code that names util.
const brief = value =>
  typeof value === 'string'
    ? `'${value}'`
    : typeof value === 'bigint'
      ? `${value}n`
      : String(value);
const parts = { inspect: (value, options) => (parts.util.inspect ?? brief)(value, options) };
function received(value) {
  if (value === undefined || value === null) return String(value);
  if (typeof value === 'function') return 'function ' + value.name;
  if (typeof value === 'object')
    return value.constructor?.name
      ? 'an instance of ' + value.constructor.name
      : parts.inspect(value, { depth: -1 });
  const text = parts.inspect(value);
  return (
    'type ' + typeof value + ' (' + (text.length > 28 ? text.slice(0, 25) + '...' : text) + ')'
  );
}
const mustBe = (name, what, value) =>
  fault(
    TypeError,
    'ERR_INVALID_ARG_TYPE',
    (name.startsWith('The ')
      ? name
      : 'The "' + name + (name.includes('.') ? '" property' : '" argument')) +
      ' must be ' +
      what +
      '. Received ' +
      received(value)
  );
function outOfRange(name, range, value) {
  const whole = typeof value === 'bigint' || (Number.isInteger(value) && Math.abs(value) > 2 ** 32);
  const seen = whole
    ? String(value).replace(/\B(?=(\d{3})+$)/g, '_') + (typeof value === 'bigint' ? 'n' : '')
    : parts.inspect(value);
  return fault(
    RangeError,
    'ERR_OUT_OF_RANGE',
    'The value of "' + name + '" is out of range. It must be ' + range + '. Received ' + seen
  );
}
function size(name, value, most = Number.MAX_SAFE_INTEGER) {
  if (typeof value !== 'number') throw mustBe(name, 'of type number', value);
  if (!(value >= 0 && value <= most)) throw outOfRange(name, '>= 0 && <= ' + most, value);
  return value;
}

// -- texts and bytes --------------------------------------------------------------------------
function utf8(text) {
  let out = new Uint8Array(text.length),
    n = 0;
  for (let c; n < text.length && (c = text.charCodeAt(n)) < 0x80; n++) out[n] = c;
  if (n === text.length) return out;
  const begun = out;
  out = new Uint8Array(n + (text.length - n) * 3);
  out.set(begun);
  for (let i = n; i < text.length; i++) {
    let c = text.charCodeAt(i);
    if (c < 0x80) {
      out[n++] = c;
      continue;
    }
    if (c >= 0xd800 && c < 0xe000) {
      const next = c < 0xdc00 ? text.charCodeAt(i + 1) : 0;
      if (next >= 0xdc00 && next < 0xe000) {
        c = 0x10000 + ((c - 0xd800) << 10) + next - 0xdc00;
        i++;
      } else c = 0xfffd;
    }
    if (c < 0x800) out[n++] = 0xc0 | (c >> 6);
    else {
      if (c < 0x10000) out[n++] = 0xe0 | (c >> 12);
      else {
        out[n++] = 0xf0 | (c >> 18);
        out[n++] = 0x80 | ((c >> 12) & 63);
      }
      out[n++] = 0x80 | ((c >> 6) & 63);
    }
    out[n++] = 0x80 | (c & 63);
  }
  return out.subarray(0, n);
}
const CHUNK = 4096; // characters at a time: a call takes only so many arguments
function characters(units) {
  if (units.length <= CHUNK) return String.fromCharCode.apply(null, units);
  let out = '';
  for (let i = 0; i < units.length; i += CHUNK)
    out += String.fromCharCode.apply(null, units.subarray(i, i + CHUNK));
  return out;
}
// Each maximal invalid UTF-8 subsequence becomes one U+FFFD (Encoding Standard, 4.1).
function fromUtf8(bytes) {
  let n = 0;
  while (n < bytes.length && bytes[n] < 0x80) n++;
  if (n === bytes.length) return characters(bytes);
  const out = new Uint16Array(bytes.length);
  out.set(Uint8Array.prototype.subarray.call(bytes, 0, n));
  for (let i = n; i < bytes.length;) {
    const b = bytes[i++];
    if (b < 0x80) {
      out[n++] = b;
      continue;
    }
    let more =
      b >= 0xc2 && b < 0xe0 ? 1 : b >= 0xe0 && b < 0xf0 ? 2 : b >= 0xf0 && b < 0xf5 ? 3 : 0;
    let c = more ? b & (0x3f >> more) : 0xfffd,
      low = b === 0xe0 ? 0xa0 : b === 0xf0 ? 0x90 : 0x80,
      high = b === 0xed ? 0x9f : b === 0xf4 ? 0x8f : 0xbf;
    for (; more; more--) {
      const next = bytes[i];
      if (!(next >= low && next <= high)) {
        c = 0xfffd;
        break;
      }
      c = (c << 6) | (next & 63);
      i++;
      low = 0x80;
      high = 0xbf;
    }
    if (c > 0xffff) {
      out[n++] = 0xd800 + ((c - 0x10000) >> 10);
      out[n++] = 0xdc00 + (c & 0x3ff);
    } else out[n++] = c;
  }
  return characters(out.subarray(0, n));
}
// Try V8's strict decoder. Returns null for malformed input, which Node.js decodes leniently.
const atOnce = read => {
  try {
    return read();
  } catch {
    return null;
  }
};
function fromBase64(text) {
  const known = atOnce(() => Uint8Array.fromBase64(text));
  if (known) return known;
  const out = new Uint8Array(Math.ceil((text.length * 3) / 4));
  let n = 0,
    held = 0,
    bits = 0;
  for (let i = 0; i < text.length; i++) {
    const value = B64_VALUES[text.charCodeAt(i)] ?? 255;
    if (text[i] === '=') break;
    if (value > 63) continue;
    held = ((held << 6) | value) & 0xffffff;
    bits += 6;
    if (bits >= 8) {
      bits -= 8;
      out[n++] = (held >> bits) & 255;
    }
  }
  return out.subarray(0, n);
}
const fromHex = text =>
  atOnce(() => Uint8Array.fromHex(text)) ??
  Uint8Array.fromHex(text.slice(0, (2 * /^(?:[0-9a-f]{2})*/i.exec(text)[0].length) / 2));
const double = text =>
  Uint8Array.from(
    { length: 2 * text.length },
    (_, i) => (text.charCodeAt(i >> 1) >> (i & 1 ? 8 : 0)) & 255
  );
const unsplit = text => {
  const out = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) out[i] = text.charCodeAt(i);
  return out;
};
const CODECS = {
  utf8: [utf8, fromUtf8],
  hex: [fromHex, bytes => toHex.call(bytes)],
  utf16le: [
    double,
    bytes =>
      characters(
        Uint16Array.from(
          { length: bytes.length >> 1 },
          (_, i) => bytes[2 * i] | (bytes[2 * i + 1] << 8)
        )
      )
  ],
  base64: [fromBase64, bytes => toBase64.call(bytes)],
  base64url: [
    fromBase64,
    bytes => toBase64.call(bytes, { alphabet: 'base64url', omitPadding: true })
  ],
  ascii: [unsplit, bytes => characters(Uint8Array.from(bytes, x => x & 127))],
  latin1: [unsplit, characters]
};
const SPELLINGS = {
  'utf-8': 'utf8',
  ucs2: 'utf16le',
  'ucs-2': 'utf16le',
  'utf-16le': 'utf16le',
  binary: 'latin1'
};
const encodingOf = name => {
  const small = String(name).toLowerCase();
  const canonical = SPELLINGS[small] ?? small;
  return Object.hasOwn(CODECS, canonical) ? canonical : undefined;
};
function codec(name) {
  const encoding = name === undefined || name === null || name === '' ? 'utf8' : encodingOf(name);
  if (encoding === undefined)
    throw fault(TypeError, 'ERR_UNKNOWN_ENCODING', 'Unknown encoding: ' + name);
  return CODECS[encoding];
}
const encode = (text, encoding) => codec(encoding)[0](text);
// The number of bytes that form complete characters; the rest start an incomplete one.
function wholeLength(bytes, encoding) {
  const end = bytes.length;
  if (encoding === 'utf16le') {
    const whole = end - (end % 2);
    return whole && (bytes[whole - 1] & 0xfc) === 0xd8 ? whole - 2 : whole;
  }
  if (encoding !== 'utf8') return end - (end % (/^base64/.test(encoding) ? 3 : 1));
  let at = end - 1;
  while (at >= 0 && end - at < 4 && (bytes[at] & 0xc0) === 0x80) at--;
  const first = at < 0 ? 0 : bytes[at],
    size = first < 0xc2 || first > 0xf4 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  return at >= 0 && end - at < size ? at : end;
}
