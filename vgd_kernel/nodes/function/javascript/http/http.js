// The Express methods of msg.req and msg.res, for function nodes behind an http in node.

const parts = globalThis.__parts;
const header = function (name) {
  const small = String(name).toLowerCase(),
    { headers = {} } = this;
  return /^referr?er$/.test(small) ? (headers.referrer ?? headers.referer) : headers[small];
};
const is = function (...kinds) {
  const kind = (header.call(this, 'content-type') ?? '').split(';')[0].trim();
  for (const candidate of kinds.flat())
    if (candidate === kind || kind.endsWith('/' + candidate)) return candidate;
    else if (candidate.endsWith('/*') && kind.startsWith(candidate.slice(0, -1))) return kind;
  return false;
};
// Returns a method that picks the preferred value of a header such as Accept-Language.
const negotiator = name =>
  function (...offers) {
    const listed = String(
      header.call(this, name) ?? (name === 'accept-encoding' ? 'identity' : '*')
    )
      .split(',')
      .map((item, i) => {
        const [word, ...rest] = item.trim().split(/\s*;\s*/);
        return { word, i, q: Number(rest.find(part => part.startsWith('q='))?.slice(2) ?? 1) };
      })
      .filter(item => item.q > 0)
      .sort((a, b) => b.q - a.q || a.i - b.i);
    if (!offers.length) return listed.map(item => item.word);
    for (const { word } of listed)
      for (const name of offers.flat())
        if (word === '*' || (name + '-').toLowerCase().startsWith(word.toLowerCase() + '-'))
          return name;
    return false;
  };
const WRAPPED = [
  'append',
  'attachment',
  'cookie',
  'clearCookie',
  'download',
  'end',
  'format',
  'get',
  'json',
  'jsonp',
  'links',
  'location',
  'redirect',
  'render',
  'send',
  'sendfile',
  'sendFile',
  'sendStatus',
  'set',
  'status',
  'type',
  'vary'
];
const RAW = [
  ...WRAPPED,
  'setHeader',
  'getHeader',
  'hasHeader',
  'removeHeader',
  'writeHead',
  'write'
];

// Returns a factory that creates msg.res from the host's handle, and the methods of msg.req.
parts.http = (HostObject, ask) => {
  function call(response, isWrapped, name, args) {
    const { value, error } = ask(
      'response',
      response,
      name,
      name === 'format' ? [Object.keys(args[0]).filter(key => key !== 'default')] : args,
      isWrapped
    );
    if (error)
      throw error.code ? parts.fault(Error, error.code, error.message) : new Error(error.message);
    if (name === 'format') (args[0][value] ?? args[0].default)?.();
    return name === 'get' || name === 'getHeader' || name === 'hasHeader'
      ? (value ?? undefined)
      : response;
  }
  const state = response => ask('response', response, 'state', [], false).value;
  class RawResponse extends HostObject {
    get statusCode() {
      return state(this).statusCode;
    }
    set statusCode(status) {
      this.status(status);
    }
    get headersSent() {
      return state(this).headersSent;
    }
    get finished() {
      return state(this).headersSent;
    }
    get writableEnded() {
      return state(this).headersSent;
    }
  }
  class Response extends HostObject {
    get _res() {
      return new RawResponse(this.number);
    }
  }
  for (const name of WRAPPED)
    Response.prototype[name] = function (...args) {
      return call(this, true, name, args);
    };
  for (const name of RAW)
    RawResponse.prototype[name] = function (...args) {
      return call(this, false, name, args);
    };
  const accepts = function (...kinds) {
    return ask('accepts', header.call(this, 'accept') ?? null, kinds.flat()) ?? false;
  };
  const param = function (name) {
    for (const place of [this.params, this.body, this.query])
      if (place?.[name] !== undefined) return place[name];
  };
  const functions = {
    param,
    get: header,
    header,
    is,
    accepts,
    acceptsLanguages: negotiator('accept-language'),
    acceptsCharsets: negotiator('accept-charset'),
    acceptsEncodings: negotiator('accept-encoding')
  };
  const properties = {
    connection() {
      return this.socket;
    },
    fresh: () => false,
    stale: () => true,
    rawHeaders() {
      return Object.entries(this.headers ?? {}).flat();
    }
  };
  const described = (of, name) =>
    Object.entries(of).map(([key, value]) => [key, { [name]: value }]);
  return {
    responseOf: number => new Response(number),
    REQUEST: Object.fromEntries([...described(functions, 'value'), ...described(properties, 'get')])
  };
};
