// Random numbers, derived keys, and the module itself.

function uuid() {
  const b = ask('random', 16);
  b[6] = (b[6] & 15) | 64;
  b[8] = (b[8] & 63) | 128;
  return Array.from(
    b,
    (x, i) => (i === 4 || i === 6 || i === 8 || i === 10 ? '-' : '') + HEX[x]
  ).join('');
}
const maybeLater = (call, work) => (call === undefined ? work() : later(call, work));
function randomInt(min, max, call) {
  if (max === undefined || typeof max === 'function') {
    call = max;
    max = min;
    min = 0;
  }
  for (const [name, value] of [
    ['min', min],
    ['max', max]
  ])
    if (!Number.isSafeInteger(value)) throw mustBe(name, 'a safe integer', value);
  if (max <= min) throw outOfRange('max', 'greater than the value of "min" (' + min + ')', max);
  return maybeLater(call, () => {
    const b = ask('random', 7);
    return (
      min + Number(Array.from(b).reduce((n, x) => n * 256n + BigInt(x), 0n) % BigInt(max - min))
    );
  });
}
function fill(target, at = 0, count = undefined) {
  const { buffer = target, byteOffset = 0, byteLength, BYTES_PER_ELEMENT: unit = 1 } = target;
  const length = count === undefined ? byteLength - at * unit : count * unit;
  new Uint8Array(buffer, byteOffset, byteLength).set(ask('random', length), at * unit);
  return target;
}
function pbkdf2Sync(password, salt, rounds, length, name) {
  const derived = ask(
    'pbkdf2',
    name,
    bytes('password', password),
    bytes('salt', salt),
    rounds,
    length
  );
  if (derived === null)
    throw thrown(TypeError, 'ERR_CRYPTO_INVALID_DIGEST', 'Invalid digest: ' + name);
  return derived;
}
function scryptSync(password, salt, length, options = {}) {
  const {
    N = options.cost ?? 16384,
    r = options.blockSize ?? 8,
    p = options.parallelization ?? 1
  } = options;
  if (N < 2 || (N & (N - 1)) !== 0)
    throw thrown(RangeError, 'ERR_CRYPTO_INVALID_SCRYPT_PARAMS', 'Invalid scrypt params');
  return ask('scrypt', bytes('password', password), bytes('salt', salt), length, N, r, p);
}
const hkdfSync = (name, key, salt, info, length) => {
  const derived = ask(
    'hkdf',
    name,
    bytes('ikm', key),
    bytes('salt', salt),
    bytes('info', info),
    length
  );
  return derived.buffer.slice(derived.byteOffset, derived.byteOffset + derived.length);
};

const crypto = {
  createHash(name, options) {
    if (typeof name !== 'string') throw mustBe('algorithm', 'of type string', name);
    if (!known(name)) throw new Error('Digest method not supported');
    return new Hash(name, null, [], options?.outputLength ?? null);
  },
  createHmac(name, key) {
    if (typeof name !== 'string') throw mustBe('hmac', 'of type string', name);
    const held = bytes('key', key, undefined, KEY);
    if (ask('digest', name, held, Buffer.alloc(0)) === null)
      throw thrown(TypeError, 'ERR_CRYPTO_INVALID_DIGEST', 'Invalid digest: ' + name);
    return new Hash(name, Buffer.from(held));
  },
  hash(name, data, encoding = 'hex') {
    if (typeof name !== 'string') throw mustBe('algorithm', 'of type string', name);
    const digest = ask('digest', name, null, bytes('input', data));
    if (digest === null) throw new Error('Digest method ' + name + ' is not supported');
    return encoded(digest, encoding);
  },
  createCipheriv: (name, key, iv, options) => new Cipher(true, name, key, iv, options),
  createDecipheriv: (name, key, iv, options) => new Cipher(false, name, key, iv, options),
  getHashes: () => ask('hashes'),
  getCiphers: () => ask('ciphers'),
  getCurves: () => ask('curves'),
  randomUUID: uuid,
  randomInt,
  pbkdf2Sync,
  scryptSync,
  hkdfSync,
  KeyObject,
  createSecretKey: (key, encoding) =>
    new KeyObject('secret', Buffer.from(bytes('key', key, encoding, KEY))),
  createPublicKey: key => keyOf('public', key),
  createPrivateKey: key => keyOf('private', key),
  generateKeyPairSync,
  generateKeyPair: (type, options, call) => {
    if (typeof call !== 'function') throw mustBe('callback', 'of type function', call);
    Promise.resolve()
      .then(() => generateKeyPairSync(type, options))
      .then(
        pair => call(null, pair.publicKey, pair.privateKey),
        error => call(error)
      );
  },
  createSign: name => new Signing(name),
  createVerify: name => new Signing(name),
  sign: (name, data, key, call) => maybeLater(call, () => sign(name, data, key)),
  verify: (name, data, key, signature, call) =>
    maybeLater(call, () => verify(name, data, key, signature)),
  publicEncrypt: crypted('encrypt', 4),
  privateDecrypt: crypted('decrypt', 4),
  randomBytes: (count, call) => {
    size('size', count, 2147483647);
    return maybeLater(call, () => ask('random', count));
  },
  randomFillSync: fill,
  randomFill: (target, ...rest) => later(rest.pop(), () => fill(target, ...rest)),
  getRandomValues: target => fill(target),
  pbkdf2: (password, salt, rounds, length, name, call) =>
    later(call, () => pbkdf2Sync(password, salt, rounds, length, name)),
  hkdf: (name, key, salt, info, length, call) =>
    later(call, () => hkdfSync(name, key, salt, info, length)),
  scrypt: (password, salt, length, options, call) =>
    typeof options === 'function'
      ? later(options, () => scryptSync(password, salt, length))
      : later(call, () => scryptSync(password, salt, length, options)),
  timingSafeEqual(a, b) {
    const [one, two] = [bytes('buf1', a), bytes('buf2', b)];
    if (one.length !== two.length)
      throw thrown(
        RangeError,
        'ERR_CRYPTO_TIMING_SAFE_EQUAL_LENGTH',
        'Input buffers must have the same byte length'
      );
    return one.reduce((differ, x, i) => differ | (x ^ two[i]), 0) === 0;
  },
  constants: {
    RSA_PKCS1_PADDING: 1,
    RSA_NO_PADDING: 3,
    RSA_PKCS1_OAEP_PADDING: 4,
    RSA_PKCS1_PSS_PADDING: 6,
    RSA_PSS_SALTLEN_DIGEST: -1,
    RSA_PSS_SALTLEN_MAX_SIGN: -2,
    RSA_PSS_SALTLEN_AUTO: -2
  }
};
crypto.generateKeyPair[promised] = async (type, options) => generateKeyPairSync(type, options);
crypto.webcrypto = { getRandomValues: crypto.getRandomValues, randomUUID: uuid };
lacking(
  crypto,
  'crypto',
  `Certificate Cipheriv Decipheriv DiffieHellmanGroup Hash Hmac Sign Verify X509Certificate
  argon2 argon2Sync checkPrime checkPrimeSync createDiffieHellmanGroup decapsulate encapsulate
  generateKey generateKeySync generatePrime generatePrimeSync getCipherInfo getDiffieHellman
  createMac getFips getMacs parsePKCS12 privateEncrypt publicDecrypt randomUUIDv7 secureHeapUsed
  setEngine setFips`
);
return { crypto };
