// The module crypto; its work is done in Python.
// Source of names, results and errors: Node.js 24, documentation of "Crypto".

const {
  Buffer,
  HEX,
  fault,
  isArrayBuffer,
  isBytes,
  lacking,
  later,
  modules,
  mustBe,
  outOfRange,
  promised,
  refuseOptions,
  size,
  thrown,
  unsupported
} = globalThis.__parts;
const DATA = 'of type string or an instance of Buffer, TypedArray, or DataView';
const KEY =
  'of type string or an instance of ArrayBuffer, Buffer, TypedArray, DataView, KeyObject, or CryptoKey';
function bytes(name, value, encoding, what = DATA) {
  if (typeof value === 'string')
    return Buffer.from(value, encoding === 'buffer' ? undefined : encoding);
  if (isBytes(value)) return value;
  if (value instanceof KeyObject) return value.export();
  if (isArrayBuffer(value)) return Buffer.from(value);
  if (ArrayBuffer.isView(value))
    return Buffer.from(value.buffer.slice(value.byteOffset, value.byteOffset + value.byteLength));
  throw mustBe(name, what, value);
}
const encoded = (result, encoding) =>
  encoding === undefined || encoding === null || encoding === 'buffer'
    ? result
    : result.toString(encoding);
// The subset of these objects' Node.js stream interface that needs no events.
class Streamlike {
  #encoding;
  setEncoding(encoding) {
    this.#encoding = encoding;
    return this;
  }
  write(data, encoding) {
    this.update(data, encoding);
    return true;
  }
  end(data, encoding) {
    return data === undefined ? this : this.update(data, encoding);
  }
  read() {
    return this.digest(this.#encoding);
  }
}
lacking(Streamlike.prototype, 'Using a hash or signature as a stream: stream', 'on once pipe');
class Hash extends Streamlike {
  #name;
  #key;
  #parts;
  #length;
  #done = false;
  constructor(name, key, parts = [], length = null) {
    super();
    this.#length = length;
    this.#name = name;
    this.#key = key;
    this.#parts = parts;
  }
  update(data, encoding) {
    if (this.#done) throw fault(Error, 'ERR_CRYPTO_HASH_FINALIZED', 'Digest already called');
    this.#parts.push(Buffer.from(bytes('data', data, encoding)));
    return this;
  }
  digest(encoding) {
    if (this.#done) {
      if (this.#key !== null) return encoded(Buffer.alloc(0), encoding);
      throw fault(Error, 'ERR_CRYPTO_HASH_FINALIZED', 'Digest already called');
    }
    this.#done = true;
    return encoded(
      ask('digest', this.#name, this.#key, Buffer.concat(this.#parts), this.#length),
      encoding
    );
  }
  copy() {
    if (this.#done) throw fault(Error, 'ERR_CRYPTO_HASH_FINALIZED', 'Digest already called');
    return new Hash(this.#name, this.#key, [...this.#parts], this.#length);
  }
}
const known = name => ask('digest', name, null, Buffer.alloc(0)) !== null;

// Ciphers: Python reprocesses all input so far, and only the new output is returned.
const throwIfFailed = (result, Kinds = {}) => {
  if (result.code === undefined) return result;
  if (result.code === 'unsupported') throw unsupported(result.message);
  throw Object.assign(
    result.code
      ? thrown(Kinds[result.code] ?? Error, result.code, result.message)
      : new Error(result.message),
    result.code.startsWith('ERR_OSSL')
      ? { library: 'Provider routines', reason: result.message.split('::')[1] }
      : {}
  );
};
const WRONG = { ERR_CRYPTO_INVALID_KEYLEN: RangeError, ERR_CRYPTO_INVALID_IV: TypeError };
class Cipher {
  #cipherArgs;
  #parts = [];
  #out = 0;
  #state = 'open';
  #tag = null;
  #tagLength;
  #padded = true;
  #extra = Buffer.alloc(0);
  #decoder = null;
  constructor(encrypts, name, key, iv, options) {
    if (typeof name !== 'string') throw mustBe('cipher', 'of type string', name);
    this.#tagLength = options?.authTagLength;
    this.#cipherArgs = [
      encrypts,
      name.toLowerCase(),
      bytes('key', key, undefined, KEY),
      iv === null ? null : bytes('iv', iv)
    ];
    throwIfFailed(ask('cipher', ...this.#cipherArgs, Buffer.alloc(0), { checks: true }), WRONG);
  }
  #work(last) {
    const result = throwIfFailed(
      ask('cipher', ...this.#cipherArgs, Buffer.concat(this.#parts), {
        last,
        padded: this.#padded,
        extra: this.#extra,
        tag: this.#tag
      })
    );
    const fresh = result.data.subarray(this.#out);
    this.#out = result.data.length;
    if (last && result.tag) this.#tag = result.tag;
    return fresh;
  }
  // An incomplete character is held back until more data arrives.
  #shown(output, encoding, last) {
    if (!encoding || encoding === 'buffer') return output;
    this.#decoder ??= new modules.string_decoder.StringDecoder(encoding);
    return last ? this.#decoder.end(output) : this.#decoder.write(output);
  }
  update(data, inputEncoding, encoding) {
    if (this.#state !== 'open') throw fault(Error, 'ERR_CRYPTO_INVALID_STATE', 'Invalid state');
    this.#parts.push(Buffer.from(bytes('data', data, inputEncoding ?? undefined)));
    return this.#shown(this.#work(false), encoding, false);
  }
  final(encoding) {
    if (this.#state !== 'open') throw fault(Error, 'ERR_CRYPTO_INVALID_STATE', 'Invalid state');
    this.#state = 'done';
    return this.#shown(this.#work(true), encoding, true);
  }
  setAutoPadding(padded = true) {
    this.#padded = Boolean(padded);
    return this;
  }
  setAAD(data, options) {
    this.#extra = Buffer.concat([this.#extra, bytes('buffer', data, options?.encoding)]);
    return this;
  }
  getAuthTag() {
    if (this.#state !== 'done' || this.#tag === null)
      throw fault(Error, 'ERR_CRYPTO_INVALID_STATE', 'Invalid state for operation getAuthTag');
    return this.#tag.subarray(0, this.#tagLength);
  }
  setAuthTag(tag, encoding) {
    this.#tag = Buffer.from(bytes('buffer', tag, encoding));
    return this;
  }
}

lacking(Cipher.prototype, 'Using a cipher as a stream: cipher', 'end on once pipe read write');

// -- keys and signatures -------------------------------------------------------------------------------------
class KeyObject {
  #held;
  constructor(type, held, facts) {
    this.#held = held;
    this.type = type;
    if (facts) {
      this.asymmetricKeyType = facts.kind;
      this.asymmetricKeyDetails = facts.details;
    } else this.symmetricKeySize = held.length;
  }
  export(options = {}) {
    refuseOptions('an exported key', options, 'cipher');
    if (this.type === 'secret')
      return options.format === 'jwk'
        ? { kty: 'oct', k: this.#held.toString('base64url') }
        : Buffer.from(this.#held);
    if (options.format === 'jwk') return throwIfFailed(ask('jwk', this.#held)).key;
    return throwIfFailed(
      ask(
        'key',
        this.#held,
        options.type ?? (this.type === 'private' ? 'pkcs8' : 'spki'),
        options.format ?? 'pem'
      )
    ).key;
  }
  equals(other) {
    return this.type === other.type && Buffer.from(this.#held).equals(Buffer.from(other.#held));
  }
}
// Convert a DER key to PEM. A PKCS#1 key is private if a version precedes its numbers.
function pem({ key, type }) {
  const secret = key.indexOf(Buffer.from([2, 1, 0])) === (key[1] > 128 ? (key[1] & 127) + 2 : 2),
    pkcs1 = secret ? 'RSA PRIVATE KEY' : 'RSA PUBLIC KEY';
  const name = { spki: 'PUBLIC KEY', pkcs8: 'PRIVATE KEY', sec1: 'EC PRIVATE KEY', pkcs1 }[type];
  return `-----BEGIN ${name}-----\n${key.toString('base64')}\n-----END ${name}-----\n`;
}
const keyText = key => {
  if (key instanceof KeyObject) return key.export();
  if (typeof key === 'string' || isBytes(key)) return String(key);
  if (key.key instanceof KeyObject) return key.key.export();
  if (key.format === 'jwk') return throwIfFailed(ask('key of jwk', key.key)).key;
  return key.format === 'der' ? pem(key) : String(key.key);
};
const keyOf = (type, keyInput) => {
  const result = throwIfFailed(
    ask(
      'key',
      keyText(keyInput),
      type === 'public' ? 'public' : 'pkcs8',
      'pem',
      keyInput.passphrase === undefined ? null : String(keyInput.passphrase)
    )
  );
  return new KeyObject(type, result.key, result);
};
const hashed = (name, keyInput) => [
  name,
  keyText(keyInput),
  {
    padding: keyInput.padding ?? null,
    salt: keyInput.saltLength ?? null,
    passphrase: keyInput.passphrase ?? null,
    raw: keyInput.dsaEncoding === 'ieee-p1363'
  }
];
const sign = (name, data, key) =>
    throwIfFailed(ask('sign', bytes('data', data), ...hashed(name, key))).data,
  verify = (name, data, key, signature) =>
    throwIfFailed(
      ask('verify', bytes('data', data), bytes('signature', signature), ...hashed(name, key))
    ).good;
class Signing extends Streamlike {
  constructor(name) {
    super();
    Object.defineProperties(this, { name: { value: name }, parts: { value: [] } });
  }
  update(data, encoding) {
    this.parts.push(Buffer.from(bytes('data', data, encoding)));
    return this;
  }
  sign(key, encoding) {
    return encoded(sign(this.name, Buffer.concat(this.parts), key), encoding);
  }
  verify(key, signature, encoding) {
    return verify(
      this.name,
      Buffer.concat(this.parts),
      key,
      bytes('signature', signature, encoding)
    );
  }
}
function generateKeyPairSync(type, options = {}) {
  const {
    modulusLength: bits = 2048,
    namedCurve: curve = '',
    publicExponent: exponent = 65537
  } = options;
  const result = throwIfFailed(ask('keys', type, { bits, curve, exponent })),
    shown = (kind, key, encoding) => {
      const made = new KeyObject(kind, key, result);
      return encoding?.format ? made.export(encoding) : made;
    };
  return {
    publicKey: shown('public', result.public, options.publicKeyEncoding),
    privateKey: shown('private', result.private, options.privateKeyEncoding)
  };
}
const crypted = (kind, usual) => (key, data) =>
  throwIfFailed(
    ask(
      'rsa',
      kind,
      keyText(key),
      bytes('buffer', data),
      key.padding ?? usual,
      key.oaepHash ?? 'sha1',
      key.oaepLabel === undefined ? null : bytes('key.oaepLabel', key.oaepLabel),
      key.passphrase === undefined ? null : String(key.passphrase)
    )
  ).data;
