// The body of a function node: results of the modules crypto, path, os and querystring, by call.
const results = {};
async function note(name, work) {
  try {
    const value = await work();
    results[name] = Buffer.isBuffer(value) ? value.toString('hex') : (value ?? null);
  } catch (error) {
    results[name] = `throws ${error.code}`;
  }
}
const words = (letters, length) =>
  length ? ['', ...words(letters, length - 1).flatMap(rest => letters.map(c => c + rest))] : [''];
async function each(title, module, names, calls) {
  for (const name of names.split(' '))
    for (const args of calls)
      await note(`${title}.${name}(${JSON.stringify(args)})`, () => module[name](...args));
}

// Left out: Node.js gives '/..' the extension '.', and '/' a name when a suffix is passed.
const names = words(['/', '.', 'a', '\\'], 5).filter(word => !/^\/(\.\.)?\/*$/.test(word));
const singles = [...names.map(word => [word]), [1]];
const short = words(['/', '.', 'a'], 3);
const pairs = short.flatMap(one => short.map(other => [one, other]));
await each('path', path, 'normalize dirname basename extname parse isAbsolute', singles);
await each('path', path, 'normalize dirname basename extname parse', [['/'], ['//']]);
await each('path', path, 'join', pairs);
await each(
  'path',
  path,
  'basename',
  singles.flatMap(([word]) => [
    [word, 'a'],
    [word + '.a', '.a']
  ])
);
await each(
  'path',
  path,
  'resolve relative',
  pairs.map(([one, other]) => ['/' + one, '/' + other])
);
await each('win32', path.win32, 'normalize dirname basename extname parse isAbsolute', [
  ['C:\\a\\b.txt'],
  ['C:/a/../b/'],
  ['a\\b'],
  ['C:\\'],
  ['\\\\host\\share\\a.b']
]);

await each('querystring', querystring, 'parse', [
  ...words(['a', '=', '&', '+', '%41', '%'], 4).map(word => [word]),
  ['a=%E2%82&b=%C3%A4&__proto__=1'],
  ['a:1;a:2', ';', ':'],
  ['a&b&c', null, null, { maxKeys: 2 }]
]);
await each('querystring', querystring, 'stringify', [
  [{ a: [1, 'ä b'], b: [], c: null, d: {}, e: 1e21, "'": true }],
  [{ a: 1, b: 2 }, ';', ':'],
  [null]
]);

await each('os', os, 'arch endianness hostname machine platform release type version', [[]]);
await note('os', () => [os.EOL, os.devNull, os.constants.signals.SIGKILL, typeof os.tmpdir()]);
await note('os.cpus', () => os.cpus().map(cpu => [cpu.model, Object.keys(cpu.times)]));
await note('os.totalmem', () => os.totalmem() > 0 && os.freemem() > 0);

const hashes =
  'md5 SHA1 sha-256 sha224 sha384 sha512 sha512-256 sha3-256 RSA-SHA256 blake2b512 ripemd160';
for (const name of hashes.split(' ')) {
  await note(`hash ${name}`, () =>
    crypto.createHash(name).update('ä').update('ff', 'hex').digest()
  );
  await note(`hmac ${name}`, () => crypto.createHmac(name, 'key').update('a').digest('base64url'));
  await note(`pbkdf2 ${name}`, () => crypto.pbkdf2Sync('a', 'b', 3, 70, name));
  await note(`hkdf ${name}`, () => Buffer.from(crypto.hkdfSync(name, 'a', '', 'c', 70)));
}
await note('shake', () => crypto.createHash('shake256', { outputLength: 7 }).update('a').digest());
await note('large', () => crypto.createHash('sha1').update(Buffer.alloc(3e6, 1)).digest());
await note('piped', () => {
  const hash = crypto.createHash('md5').setEncoding('hex');
  hash.write('a');
  hash.end('b');
  return hash.read();
});
await note('scrypt', () => crypto.scryptSync('a', 'b', 16, { N: 16 }));
await note('fill', () => crypto.randomFillSync(new Uint32Array(64)).some(value => value > 255));
await note('uuid', () => crypto.randomUUID().replace(/[0-9a-f]/g, 'x'));
for (const [name, key, iv] of [
  ['aes256', 32, 16],
  ['aes-128-ctr', 16, 16],
  ['aes-192-gcm', 24, 12],
  ['chacha20-poly1305', 32, 12]
])
  await note(`cipher ${name}`, () => {
    const hasTag = iv === 12;
    const args = [
      name,
      Buffer.alloc(key, 1),
      Buffer.alloc(iv, 2),
      hasTag ? { authTagLength: name[0] === 'a' ? 12 : 16 } : {}
    ];
    const cipher = crypto.createCipheriv(...args),
      decipher = crypto.createDecipheriv(...args);
    const secret =
      cipher.update('some text of more than a block', 'utf8', 'base64') + cipher.final('base64');
    if (hasTag) decipher.setAuthTag(cipher.getAuthTag());
    return [
      secret,
      hasTag && cipher.getAuthTag().toString('hex'),
      decipher.update(secret, 'base64', 'utf8') + decipher.final('utf8')
    ];
  });
for (const [type, digest, options] of [
  ['rsa', 'sha3-256', { modulusLength: 1024 }],
  ['ec', 'sha256', { namedCurve: 'P-256' }],
  ['ed25519', null]
])
  await note(`sign ${type}`, () => {
    const { privateKey, publicKey } = crypto.generateKeyPairSync(type, options);
    const pss = type === 'rsa' ? { padding: crypto.constants.RSA_PKCS1_PSS_PADDING } : {};
    const signature = crypto.sign(digest, Buffer.from('a'), {
      key: privateKey,
      saltLength: 20,
      ...pss
    });
    return ['a', 'b'].map(text =>
      crypto.verify(digest, Buffer.from(text), { key: publicKey, ...pss }, signature)
    );
  });
await note('callback', () => util.promisify(crypto.pbkdf2)('a', 'b', 1, 8, 'sha1'));
await note('subtle', async () =>
  Buffer.from(await crypto.subtle.digest('SHA-1', Buffer.from('a')))
);

msg.payload = JSON.stringify(results);
return msg;
