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
  const found = new Url(),
    [, scheme, auth, name, port, path, search, hash] = LEGACY.exec(text.trim()),
    slashes = /^([a-z0-9.+-]+:)?\/\//i.test(text.trim());
  Object.assign(found, {
    protocol: scheme?.toLowerCase() ?? null,
    slashes: slashes || null,
    auth: auth === undefined ? null : unescaped(auth),
    hash: hash ?? null,
    search: search ?? (withQuery ? '' : null)
  });
  if (name !== undefined)
    Object.assign(found, {
      hostname: name.toLowerCase(),
      port: port || null,
      host: name.toLowerCase() + (port ? ':' + port : '')
    });
  found.pathname =
    path === ''
      ? slashes && SLASHED.test(found.protocol ?? '')
        ? '/'
        : null
      : escaped(path, PATH);
  found.query = withQuery
    ? modules.querystring.parse((search ?? '').slice(1))
    : (search?.slice(1) ?? null);
  found.path = found.pathname === null && !search ? null : (found.pathname ?? '') + (search ?? '');
  found.href = format(found);
  return found;
}
function format(given, options = {}) {
  if (typeof given === 'string') return parse(given).href;
  if (given instanceof URL) {
    const copy = new URL(given.href);
    if (options.fragment === false) copy.hash = '';
    if (options.search === false) copy.search = '';
    if (options.auth === false) copy.username = copy.password = '';
    return copy.href;
  }
  const scheme = given.protocol ? given.protocol.replace(/:?$/, ':') : '',
    host =
      given.host ??
      (given.hostname
        ? (given.hostname.includes(':') ? '[' + given.hostname + ']' : given.hostname) +
          (given.port ? ':' + given.port : '')
        : null);
  const query =
      given.query !== null && typeof given.query === 'object'
        ? modules.querystring.stringify(given.query)
        : '',
    search = given.search || (query ? '?' + query : ''),
    slashes =
      given.slashes ||
      ((scheme === '' || SLASHED.test(scheme)) && host !== null && host !== undefined);
  const path = (given.pathname ?? '').replace(/[?#]/g, encodeURIComponent),
    auth = given.auth ? encodeURIComponent(given.auth).replace(/%3A/i, ':') + '@' : '';
  return (
    scheme +
    (slashes ? '//' : '') +
    (host ? auth + host : '') +
    (slashes && path && path[0] !== '/' ? '/' : '') +
    path +
    search.replace(/^([^?])/, '?$1').replace(/#/g, '%23') +
    (given.hash ?? '').replace(/^([^#])/, '#$1')
  );
}
function resolve(from, to) {
  const base = new URL(from, 'resolve://'),
    found = new URL(to, base.href);
  return found.protocol === 'resolve:' ? found.pathname + found.search + found.hash : found.href;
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
  fileURLToPath(given) {
    const found = typeof given === 'string' ? new URL(given) : given;
    if (found.protocol !== 'file:')
      throw fault(TypeError, 'ERR_INVALID_URL_SCHEME', 'The URL must be of scheme file');
    return decodeURIComponent(found.pathname);
  },
  pathToFileURL: path => new URL('file://' + escaped(path.replaceAll('%', '%25'), PATH)),
  urlToHttpOptions: found => ({
    protocol: found.protocol,
    hostname: found.hostname.replace(/^\[|\]$/g, ''),
    hash: found.hash,
    search: found.search,
    pathname: found.pathname,
    path: found.pathname + found.search,
    href: found.href,
    ...(found.port ? { port: Number(found.port) } : {}),
    ...(found.username
      ? { auth: decodeURIComponent(found.username) + ':' + decodeURIComponent(found.password) }
      : {})
  })
};
url.fileURLToPathBuffer = given => Buffer.from(url.fileURLToPath(given));
globalThis.__parts.lacking(url, 'url', 'URLPattern domainToUnicode');
return { url };
