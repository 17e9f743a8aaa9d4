// Diffie-Hellman and WebCrypto for function nodes, on top of the module crypto.
// Source of names, results and errors: Node.js 24, documentation of "Crypto" and "Web Crypto API".

const { Buffer, modules, mustBe, nextTurn, thrown } = globalThis.__parts,
  { crypto } = modules;
const throwIfFailed = result => {
  if (result.code === undefined) return result;
  throw thrown(
    result.code.startsWith('ERR_INVALID') ? TypeError : Error,
    result.code,
    result.message
  );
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
      format === 'compressed'
        ? throwIfFailed(ask('point form', this.#curve, point, true)).data
        : point,
      encoding
    );
  }
  static convertKey(key, curve, encoding, out, format = 'uncompressed') {
    return shown(
      throwIfFailed(ask('point form', curve, bytes(key, encoding), format === 'compressed')).data,
      out
    );
  }
  generateKeys(encoding, format) {
    this.#keys = throwIfFailed(ask('point', this.#curve, null));
    return this.#form(this.#keys.public, encoding, format);
  }
  getPublicKey(encoding, format) {
    return this.#form(this.#own().public, encoding, format);
  }
  getPrivateKey(encoding) {
    return shown(this.#own().private, encoding);
  }
  setPrivateKey(key, encoding) {
    this.#keys = throwIfFailed(ask('point', this.#curve, bytes(key, encoding)));
    return this;
  }
  computeSecret(other, encoding, out) {
    return shown(
      throwIfFailed(ask('point secret', this.#curve, this.#own().private, bytes(other, encoding)))
        .data,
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
    return throwIfFailed(ask('power', base, exponent, this.#prime));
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
    return new DiffieHellman(throwIfFailed(ask('prime', prime)).data, Buffer.from([2]));
  if (typeof encoding !== 'string') generator = encoding ?? 2;
  return new DiffieHellman(
    bytes(prime, encoding),
    typeof generator === 'number' ? Buffer.from([generator]) : bytes(generator)
  );
}
const pem = key => (key.type === undefined ? String(key) : key.export());
const diffieHellman = ({ privateKey, publicKey }) =>
  throwIfFailed(ask('secret', pem(privateKey), pem(publicKey))).data;

// -- WebCrypto: keys are what the module crypto takes, results are ArrayBuffers --------------------------------
const named = algorithm => (typeof algorithm === 'string' ? { name: algorithm } : algorithm),
  hash = algorithm => named(algorithm.hash).name.replace('-', '').toLowerCase();
const buffer = data => data.buffer.slice(data.byteOffset, data.byteOffset + data.byteLength);
const refused = (name, message) => Object.assign(new Error(message), { name });
class CryptoKey {
  constructor(type, algorithm, extractable, usages, held) {
    Object.assign(this, { type, extractable, algorithm, usages });
    Object.defineProperty(this, 'held', { value: held });
  }
}
const secret = (data, algorithm, ...rest) =>
  new CryptoKey(
    'secret',
    {
      ...algorithm,
      name: algorithm.name.toUpperCase(),
      ...(algorithm.name.toUpperCase().startsWith('AES') ? { length: data.length * 8 } : {}),
      ...(algorithm.hash ? { hash: named(algorithm.hash) } : {})
    },
    ...rest,
    Buffer.from(data)
  );
const aes = (encrypts, algorithm, key, data) => {
  const mode = algorithm.name.slice(4).toLowerCase(),
    text = bytes(data),
    size = (algorithm.tagLength ?? 128) / 8,
    iv = bytes(algorithm.iv ?? algorithm.counter);
  const cipher = crypto[encrypts ? 'createCipheriv' : 'createDecipheriv'](
    'aes-' + key.held.length * 8 + '-' + mode,
    key.held,
    iv
  );
  if (mode !== 'gcm') return Buffer.concat([cipher.update(text), cipher.final()]);
  if (algorithm.additionalData) cipher.setAAD(bytes(algorithm.additionalData));
  if (encrypts)
    return Buffer.concat([
      cipher.update(text),
      cipher.final(),
      cipher.getAuthTag().subarray(0, size)
    ]);
  cipher.setAuthTag(text.subarray(text.length - size));
  return Buffer.concat([cipher.update(text.subarray(0, text.length - size)), cipher.final()]);
};
const crypted = encrypts => async (algorithm, key, data) => {
  try {
    if (key.algorithm.name === 'RSA-OAEP')
      return buffer(
        crypto[encrypts ? 'publicEncrypt' : 'privateDecrypt'](
          { key: key.held, padding: 4, oaepHash: hash(key.algorithm) },
          bytes(data)
        )
      );
    return buffer(aes(encrypts, { ...named(algorithm), name: key.algorithm.name }, key, data));
  } catch {
    throw refused('OperationError', 'The operation failed for an operation-specific reason');
  }
};
const signing = (algorithm, key) => ({
  key: key.held,
  dsaEncoding: 'ieee-p1363',
  ...(key.algorithm.name === 'RSA-PSS' ? { padding: 6, saltLength: algorithm.saltLength } : {})
});
const hashOf = (algorithm, key) =>
  key.algorithm.name === 'Ed25519' ? null : hash(algorithm.hash ? algorithm : key.algorithm);
const mac = (key, data) =>
  crypto.createHmac(hash(key.algorithm), key.held).update(bytes(data)).digest();
const kindOf = algorithm =>
  algorithm.name.startsWith('RSA')
    ? 'rsa'
    : algorithm.name.startsWith('EC')
      ? 'ec'
      : algorithm.name.toLowerCase();
const lengthOf = algorithm =>
  algorithm.length ?? (hash(algorithm) === 'sha512' || hash(algorithm) === 'sha384' ? 1024 : 512);
const subtle = {
  digest: async (algorithm, data) =>
    buffer(
      crypto
        .createHash(hash({ hash: algorithm }))
        .update(bytes(data))
        .digest()
    ),
  async importKey(format, data, algorithm, ...rest) {
    algorithm = named(algorithm);
    if (format === 'raw' || (format === 'jwk' && data.kty === 'oct'))
      return secret(
        format === 'raw' ? bytes(data) : Buffer.from(data.k, 'base64url'),
        algorithm,
        ...rest
      );
    if (format !== 'pkcs8' && format !== 'spki' && format !== 'jwk')
      throw refused(
        'NotSupportedError',
        'Unable to import ' + algorithm.name + ' key using ' + format + ' format'
      );
    const type = format === 'spki' || (format === 'jwk' && !data.d) ? 'public' : 'private',
      held =
        format === 'jwk'
          ? { key: data, format }
          : { key: bytes(data), format: 'der', type: format };
    return new CryptoKey(
      type,
      { ...algorithm, ...(algorithm.hash ? { hash: named(algorithm.hash) } : {}) },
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
  async generateKey(algorithm, extractable, usages) {
    algorithm = named(algorithm);
    if (algorithm.name === 'HMAC' || algorithm.name.startsWith('AES'))
      return secret(crypto.randomBytes(lengthOf(algorithm) / 8), algorithm, extractable, usages);
    const pair = crypto.generateKeyPairSync(kindOf(algorithm), {
      modulusLength: algorithm.modulusLength,
      namedCurve: algorithm.namedCurve
    });
    const made = (type, open) =>
      new CryptoKey(
        type,
        algorithm,
        open,
        usages.filter(usage => /^(verify|encrypt|wrapKey)$/.test(usage) === (type === 'public')),
        pair[type + 'Key']
      );
    return { publicKey: made('public', true), privateKey: made('private', extractable) };
  },
  encrypt: crypted(true),
  decrypt: crypted(false),
  sign: async (algorithm, key, data) =>
    buffer(
      key.algorithm.name === 'HMAC'
        ? mac(key, data)
        : crypto.sign(hashOf(named(algorithm), key), bytes(data), signing(algorithm, key))
    ),
  verify: async (algorithm, key, signature, data) =>
    key.algorithm.name === 'HMAC'
      ? mac(key, data).equals(bytes(signature))
      : crypto.verify(
          hashOf(named(algorithm), key),
          bytes(data),
          signing(algorithm, key),
          bytes(signature)
        ),
  async deriveBits(algorithm, key, length) {
    if (algorithm.name === 'PBKDF2')
      return buffer(
        crypto.pbkdf2Sync(
          key.held,
          bytes(algorithm.salt),
          algorithm.iterations,
          length / 8,
          hash(algorithm)
        )
      );
    if (algorithm.name === 'HKDF')
      return crypto.hkdfSync(
        hash(algorithm),
        key.held,
        bytes(algorithm.salt),
        bytes(algorithm.info),
        length / 8
      );
    return buffer(
      diffieHellman({ privateKey: key.held, publicKey: algorithm.public.held }).subarray(
        0,
        length ? length / 8 : undefined
      )
    );
  },
  deriveKey: async (algorithm, key, derivedAlgorithm, ...rest) =>
    subtle.importKey(
      'raw',
      await subtle.deriveBits(algorithm, key, lengthOf(named(derivedAlgorithm))),
      derivedAlgorithm,
      ...rest
    )
};
// Results arrive in a later event loop iteration, as they do from Node.js's thread pool.
for (const [name, work] of Object.entries(subtle)) {
  subtle[name] = async (...args) => {
    const result = await work(...args);
    await new Promise(resolve => {
      nextTurn(resolve);
    });
    return result;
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
