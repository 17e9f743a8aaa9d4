// Diffie-Hellman and WebCrypto for function nodes, on top of the module crypto.
// Source of names, results and errors: Node.js 24, documentation of "Crypto" and "Web Crypto API".

const { Buffer, modules, mustBe, nextTurn, thrown } = globalThis.__parts,
  { crypto } = modules;
const told = found => {
  if (found.code === undefined) return found;
  throw thrown(found.code.startsWith('ERR_INVALID') ? TypeError : Error, found.code, found.message);
};
const bytes = (data, encoding) =>
  typeof data === 'string'
    ? Buffer.from(data, encoding)
    : ArrayBuffer.isView(data)
      ? Buffer.from(data.buffer, data.byteOffset, data.byteLength)
      : Buffer.from(data);
const shown = (data, encoding) =>
  encoding && encoding !== 'buffer' ? data.toString(encoding) : data;

class ECDH {
  #curve;
  #keys = null;
  constructor(curve) {
    if (!crypto.getCurves().includes(curve))
      throw thrown(TypeError, 'ERR_CRYPTO_INVALID_CURVE', 'Invalid EC curve name');
    this.#curve = curve;
  }
  #own() {
    if (!this.#keys)
      throw thrown(Error, 'ERR_CRYPTO_OPERATION_FAILED', 'Failed to get ECDH public key');
    return this.#keys;
  }
  #form(point, encoding, format = 'uncompressed') {
    return shown(
      format === 'compressed' ? told(ask('point form', this.#curve, point, true)).data : point,
      encoding
    );
  }
  static convertKey(key, curve, encoding, out, format = 'uncompressed') {
    return shown(
      told(ask('point form', curve, bytes(key, encoding), format === 'compressed')).data,
      out
    );
  }
  generateKeys(encoding, format) {
    this.#keys = told(ask('point', this.#curve, null));
    return this.#form(this.#keys.public, encoding, format);
  }
  getPublicKey(encoding, format) {
    return this.#form(this.#own().public, encoding, format);
  }
  getPrivateKey(encoding) {
    return shown(this.#own().private, encoding);
  }
  setPrivateKey(key, encoding) {
    this.#keys = told(ask('point', this.#curve, bytes(key, encoding)));
    return this;
  }
  computeSecret(other, encoding, out) {
    return shown(
      told(ask('point secret', this.#curve, this.#own().private, bytes(other, encoding))).data,
      out
    );
  }
}

class DiffieHellman {
  #prime;
  #generator;
  #private = null;
  #public = null;
  constructor(prime, generator) {
    this.#prime = prime;
    this.#generator = generator;
    this.verifyError = 0;
  }
  #power(base, exponent) {
    return told(ask('power', base, exponent, this.#prime));
  }
  generateKeys(encoding) {
    const { data, exponent } = this.#power(this.#generator, this.#private);
    this.#private = exponent;
    this.#public = data;
    return shown(data, encoding);
  }
  computeSecret(other, encoding, out) {
    return shown(this.#power(bytes(other, encoding), this.#private).data, out);
  }
  getPrime(encoding) {
    return shown(this.#prime, encoding);
  }
  getGenerator(encoding) {
    return shown(this.#generator, encoding);
  }
  getPublicKey(encoding) {
    return shown(this.#public, encoding);
  }
  getPrivateKey(encoding) {
    return shown(this.#private, encoding);
  }
  setPublicKey(key, encoding) {
    this.#public = bytes(key, encoding);
  }
  setPrivateKey(key, encoding) {
    this.#private = bytes(key, encoding);
  }
}
function createDiffieHellman(prime, encoding, generator = 2) {
  if (typeof prime === 'number')
    return new DiffieHellman(told(ask('prime', prime)).data, Buffer.from([2]));
  if (typeof encoding !== 'string') generator = encoding ?? 2;
  return new DiffieHellman(
    bytes(prime, encoding),
    typeof generator === 'number' ? Buffer.from([generator]) : bytes(generator)
  );
}
const pem = key => (key.type === undefined ? String(key) : key.export());
const diffieHellman = ({ privateKey, publicKey }) =>
  told(ask('secret', pem(privateKey), pem(publicKey))).data;

// -- WebCrypto: keys are what the module crypto takes, results are ArrayBuffers --------------------------------
const named = given => (typeof given === 'string' ? { name: given } : given),
  hash = given => named(given.hash).name.replace('-', '').toLowerCase();
const buffer = data => data.buffer.slice(data.byteOffset, data.byteOffset + data.byteLength);
const refused = (name, message) => Object.assign(new Error(message), { name });
class CryptoKey {
  constructor(type, algorithm, extractable, usages, held) {
    Object.assign(this, { type, extractable, algorithm, usages });
    Object.defineProperty(this, 'held', { value: held });
  }
}
const secret = (data, given, ...rest) =>
  new CryptoKey(
    'secret',
    {
      ...given,
      name: given.name.toUpperCase(),
      ...(given.name.toUpperCase().startsWith('AES') ? { length: data.length * 8 } : {}),
      ...(given.hash ? { hash: named(given.hash) } : {})
    },
    ...rest,
    Buffer.from(data)
  );
const aes = (encrypts, given, key, data) => {
  const mode = given.name.slice(4).toLowerCase(),
    text = bytes(data),
    size = (given.tagLength ?? 128) / 8,
    iv = bytes(given.iv ?? given.counter);
  const cipher = crypto[encrypts ? 'createCipheriv' : 'createDecipheriv'](
    'aes-' + key.held.length * 8 + '-' + mode,
    key.held,
    iv
  );
  if (mode !== 'gcm') return Buffer.concat([cipher.update(text), cipher.final()]);
  if (given.additionalData) cipher.setAAD(bytes(given.additionalData));
  if (encrypts)
    return Buffer.concat([
      cipher.update(text),
      cipher.final(),
      cipher.getAuthTag().subarray(0, size)
    ]);
  cipher.setAuthTag(text.subarray(text.length - size));
  return Buffer.concat([cipher.update(text.subarray(0, text.length - size)), cipher.final()]);
};
const crypted = encrypts => async (given, key, data) => {
  try {
    if (key.algorithm.name === 'RSA-OAEP')
      return buffer(
        crypto[encrypts ? 'publicEncrypt' : 'privateDecrypt'](
          { key: key.held, padding: 4, oaepHash: hash(key.algorithm) },
          bytes(data)
        )
      );
    return buffer(aes(encrypts, { ...named(given), name: key.algorithm.name }, key, data));
  } catch {
    throw refused('OperationError', 'The operation failed for an operation-specific reason');
  }
};
const signing = (given, key) => ({
  key: key.held,
  dsaEncoding: 'ieee-p1363',
  ...(key.algorithm.name === 'RSA-PSS' ? { padding: 6, saltLength: given.saltLength } : {})
});
const hashOf = (given, key) =>
  key.algorithm.name === 'Ed25519' ? null : hash(given.hash ? given : key.algorithm);
const mac = (key, data) =>
  crypto.createHmac(hash(key.algorithm), key.held).update(bytes(data)).digest();
const kindOf = given =>
  given.name.startsWith('RSA')
    ? 'rsa'
    : given.name.startsWith('EC')
      ? 'ec'
      : given.name.toLowerCase();
const lengthOf = given =>
  given.length ?? (hash(given) === 'sha512' || hash(given) === 'sha384' ? 1024 : 512);
const subtle = {
  digest: async (given, data) =>
    buffer(
      crypto
        .createHash(hash({ hash: given }))
        .update(bytes(data))
        .digest()
    ),
  async importKey(format, data, given, ...rest) {
    given = named(given);
    if (format === 'raw' || (format === 'jwk' && data.kty === 'oct'))
      return secret(
        format === 'raw' ? bytes(data) : Buffer.from(data.k, 'base64url'),
        given,
        ...rest
      );
    if (format !== 'pkcs8' && format !== 'spki' && format !== 'jwk')
      throw refused(
        'NotSupportedError',
        'Unable to import ' + given.name + ' key using ' + format + ' format'
      );
    const type = format === 'spki' || (format === 'jwk' && !data.d) ? 'public' : 'private',
      held =
        format === 'jwk'
          ? { key: data, format }
          : { key: bytes(data), format: 'der', type: format };
    return new CryptoKey(
      type,
      { ...given, ...(given.hash ? { hash: named(given.hash) } : {}) },
      ...rest,
      crypto[type === 'public' ? 'createPublicKey' : 'createPrivateKey'](held)
    );
  },
  async exportKey(format, key) {
    if (!key.extractable) throw refused('InvalidAccessException', 'key is not extractable');
    if (format === 'raw') return buffer(key.held);
    if (format === 'jwk' && key.type !== 'secret')
      return { key_ops: key.usages, ext: true, ...key.held.export({ format }) };
    if (format === 'jwk')
      return {
        key_ops: key.usages,
        ext: true,
        kty: 'oct',
        k: key.held.toString('base64url'),
        alg:
          key.algorithm.name === 'HMAC'
            ? 'HS' + hash(key.algorithm).slice(3)
            : 'A' + key.held.length * 8 + key.algorithm.name.slice(4)
      };
    return buffer(key.held.export({ type: format, format: 'der' }));
  },
  async generateKey(given, extractable, usages) {
    given = named(given);
    if (given.name === 'HMAC' || given.name.startsWith('AES'))
      return secret(crypto.randomBytes(lengthOf(given) / 8), given, extractable, usages);
    const pair = crypto.generateKeyPairSync(kindOf(given), {
      modulusLength: given.modulusLength,
      namedCurve: given.namedCurve
    });
    const made = (type, open) =>
      new CryptoKey(
        type,
        given,
        open,
        usages.filter(usage => /^(verify|encrypt|wrapKey)$/.test(usage) === (type === 'public')),
        pair[type + 'Key']
      );
    return { publicKey: made('public', true), privateKey: made('private', extractable) };
  },
  encrypt: crypted(true),
  decrypt: crypted(false),
  sign: async (given, key, data) =>
    buffer(
      key.algorithm.name === 'HMAC'
        ? mac(key, data)
        : crypto.sign(hashOf(named(given), key), bytes(data), signing(given, key))
    ),
  verify: async (given, key, signature, data) =>
    key.algorithm.name === 'HMAC'
      ? mac(key, data).equals(bytes(signature))
      : crypto.verify(
          hashOf(named(given), key),
          bytes(data),
          signing(given, key),
          bytes(signature)
        ),
  async deriveBits(given, key, length) {
    if (given.name === 'PBKDF2')
      return buffer(
        crypto.pbkdf2Sync(key.held, bytes(given.salt), given.iterations, length / 8, hash(given))
      );
    if (given.name === 'HKDF')
      return crypto.hkdfSync(
        hash(given),
        key.held,
        bytes(given.salt),
        bytes(given.info),
        length / 8
      );
    return buffer(
      diffieHellman({ privateKey: key.held, publicKey: given.public.held }).subarray(
        0,
        length ? length / 8 : undefined
      )
    );
  },
  deriveKey: async (given, key, wanted, ...rest) =>
    subtle.importKey(
      'raw',
      await subtle.deriveBits(given, key, lengthOf(named(wanted))),
      wanted,
      ...rest
    )
};
// Results arrive in a later event loop iteration, as they do from Node.js's thread pool.
for (const [name, work] of Object.entries(subtle)) {
  subtle[name] = async (...args) => {
    const found = await work(...args);
    await new Promise(resolve => {
      nextTurn(resolve);
    });
    return found;
  };
}
Object.assign(crypto.webcrypto, { subtle, CryptoKey });
Object.assign(crypto, {
  ECDH,
  DiffieHellman,
  createECDH: curve => {
    if (typeof curve !== 'string') throw mustBe('curve', 'of type string', curve);
    return new ECDH(curve);
  },
  createDiffieHellman,
  diffieHellman,
  subtle
});
return { crypto };
