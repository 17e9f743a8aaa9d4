// The module url, with its old functions.

const { Buffer, HEX, URL, URLSearchParams, fault, modules, mustBe, unescaped, utf8 } =
  globalThis.__parts;
const SLASHED = /^(?:file|ftp|gopher|https?|wss?):$/;
const PATH = /[^\u0000- "#<>?^`{}\u007f-\u{10ffff}]/u;
function escaped(text, allowed) {
  const percent = byte => '%' + HEX[byte].toUpperCase();
  return Array.from(text, c => (allowed.test(c) ? c : Array.from(utf8(c), percent).join(''))).join(
    ''
  );
}
const LEGACY =
  /^([a-z0-9.+-]+:)?(?:\/\/(?:(.*?)@)?([^/?#:]*)(?::(\d*))?)?([^?#]*)(\?[^#]*)?(#.*)?$/is;
function Url() {
  for (const key of [
    'protocol',
    'slashes',
    'auth',
    'host',
    'port',
    'hostname',
    'hash',
    'search',
    'query',
    'pathname',
    'path',
    'href'
  ])
    this[key] = null;
}
function parse(text, withQuery = false) {
  if (typeof text !== 'string') throw mustBe('url', 'of type string', text);
  const parsed = new Url(),
    [, scheme, auth, name, port, path, search, hash] = LEGACY.exec(text.trim()),
    slashes = /^([a-z0-9.+-]+:)?\/\//i.test(text.trim());
  Object.assign(parsed, {
    protocol: scheme?.toLowerCase() ?? null,
    slashes: slashes || null,
    auth: auth === undefined ? null : unescaped(auth),
    hash: hash ?? null,
    search: search ?? (withQuery ? '' : null)
  });
  if (name !== undefined)
    Object.assign(parsed, {
      hostname: name.toLowerCase(),
      port: port || null,
      host: name.toLowerCase() + (port ? ':' + port : '')
    });
  parsed.pathname =
    path === ''
      ? slashes && SLASHED.test(parsed.protocol ?? '')
        ? '/'
        : null
      : escaped(path, PATH);
  parsed.query = withQuery
    ? modules.querystring.parse((search ?? '').slice(1))
    : (search?.slice(1) ?? null);
  parsed.path =
    parsed.pathname === null && !search ? null : (parsed.pathname ?? '') + (search ?? '');
  parsed.href = format(parsed);
  return parsed;
}
function format(input, options = {}) {
  if (typeof input === 'string') return parse(input).href;
  if (input instanceof URL) {
    const copy = new URL(input.href);
    if (options.fragment === false) copy.hash = '';
    if (options.search === false) copy.search = '';
    if (options.auth === false) copy.username = copy.password = '';
    return copy.href;
  }
  const scheme = input.protocol ? input.protocol.replace(/:?$/, ':') : '',
    host =
      input.host ??
      (input.hostname
        ? (input.hostname.includes(':') ? '[' + input.hostname + ']' : input.hostname) +
          (input.port ? ':' + input.port : '')
        : null);
  const query =
      input.query !== null && typeof input.query === 'object'
        ? modules.querystring.stringify(input.query)
        : '',
    search = input.search || (query ? '?' + query : ''),
    slashes =
      input.slashes ||
      ((scheme === '' || SLASHED.test(scheme)) && host !== null && host !== undefined);
  const path = (input.pathname ?? '').replace(/[?#]/g, encodeURIComponent),
    auth = input.auth ? encodeURIComponent(input.auth).replace(/%3A/i, ':') + '@' : '';
  return (
    scheme +
    (slashes ? '//' : '') +
    (host ? auth + host : '') +
    (slashes && path && path[0] !== '/' ? '/' : '') +
    path +
    search.replace(/^([^?])/, '?$1').replace(/#/g, '%23') +
    (input.hash ?? '').replace(/^([^#])/, '#$1')
  );
}
function resolve(from, to) {
  const base = new URL(from, 'resolve://'),
    resolved = new URL(to, base.href);
  return resolved.protocol === 'resolve:'
    ? resolved.pathname + resolved.search + resolved.hash
    : resolved.href;
}
const url = {
  URL,
  URLSearchParams,
  Url,
  parse,
  format,
  resolve,
  resolveObject: (from, to) => parse(resolve(from, to)),
  domainToASCII: name => (URL.canParse(`http://${name}`) ? new URL(`http://${name}`).hostname : ''),
  fileURLToPath(input) {
    const parsed = typeof input === 'string' ? new URL(input) : input;
    if (parsed.protocol !== 'file:')
      throw fault(TypeError, 'ERR_INVALID_URL_SCHEME', 'The URL must be of scheme file');
    return decodeURIComponent(parsed.pathname);
  },
  pathToFileURL: path => new URL('file://' + escaped(path.replaceAll('%', '%25'), PATH)),
  urlToHttpOptions: parsed => ({
    protocol: parsed.protocol,
    hostname: parsed.hostname.replace(/^\[|\]$/g, ''),
    hash: parsed.hash,
    search: parsed.search,
    pathname: parsed.pathname,
    path: parsed.pathname + parsed.search,
    href: parsed.href,
    ...(parsed.port ? { port: Number(parsed.port) } : {}),
    ...(parsed.username
      ? { auth: decodeURIComponent(parsed.username) + ':' + decodeURIComponent(parsed.password) }
      : {})
  })
};
url.fileURLToPathBuffer = input => Buffer.from(url.fileURLToPath(input));
globalThis.__parts.lacking(url, 'url', 'URLPattern domainToUnicode');
return { url };
