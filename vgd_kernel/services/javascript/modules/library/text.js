// The querystring and string_decoder modules.

const { Buffer, codec, encodingOf, unescaped, util, wholeLength } = globalThis.__parts;

const escape = value =>
  encodeURIComponent(
    typeof value === 'string' ? value : typeof value === 'object' ? String(value) : value + ''
  );
const querystring = {
  escape,
  unescape: value => {
    try {
      return decodeURIComponent(value);
    } catch {
      return unescaped(value);
    }
  },
  unescapeBuffer: value => Buffer.from(unescaped(value)),
  parse(
    input,
    between,
    equals,
    { maxKeys = 1000, decodeURIComponent: decode = querystring.unescape } = {}
  ) {
    const out = Object.create(null);
    if (typeof input !== 'string') return out;
    const pairs = input.split(between || '&').filter(Boolean);
    for (const part of maxKeys > 0 ? pairs.slice(0, maxKeys) : pairs) {
      const at = part.indexOf(equals || '='),
        [key, value] = (
          at < 0 ? [part, ''] : [part.slice(0, at), part.slice(at + (equals || '=').length)]
        ).map(piece => decode(piece.replace(/\+/g, ' ')));
      out[key] = key in out ? [].concat(out[key], value) : value;
    }
    return out;
  },
  stringify(object, between, equals, options) {
    const encode = options?.encodeURIComponent ?? querystring.escape,
      shown = value =>
        typeof value === 'string'
          ? encode(value)
          : typeof value === 'boolean' || typeof value === 'bigint' || Number.isFinite(value)
            ? encode(String(value))
            : '';
    if (object === null || typeof object !== 'object') return '';
    return Object.entries(object)
      .flatMap(([key, value]) =>
        [].concat(value).map(item => shown(key) + (equals || '=') + shown(item))
      )
      .join(between || '&');
  }
};
querystring.decode = querystring.parse;
querystring.encode = querystring.stringify;

class StringDecoder {
  constructor(encoding = 'utf8') {
    codec(encoding);
    this.encoding = encodingOf(encoding);
    Object.defineProperty(this, 'rest', { value: [], writable: true });
  }
  write(bytes) {
    if (typeof bytes === 'string') return bytes;
    const all = this.rest.length ? Buffer.concat([this.rest, bytes]) : bytes;
    const end = wholeLength(all, this.encoding);
    this.rest = Uint8Array.from(all.subarray(end));
    return codec(this.encoding)[1](all.subarray(0, end));
  }
  end(bytes) {
    const shown = bytes === undefined ? '' : this.write(bytes),
      rest = this.rest;
    this.rest = [];
    return (
      shown +
      (rest.length
        ? this.encoding === 'utf8'
          ? '\ufffd'
          : Buffer.from(rest).toString(this.encoding)
        : '')
    );
  }
}

return { querystring, string_decoder: { StringDecoder }, 'util/types': util.types };
