// Modules of Node.js that need neither files nor the network: path, querystring, events, string_decoder, assert.
// Source of names, results and errors: the documentation of Node.js 24.

const parts = globalThis.__parts;
const {
  Buffer,
  codec,
  encodingOf,
  equal,
  fault,
  HEX,
  inspect,
  isError,
  isRegExp,
  mustBe,
  outOfRange,
  promised,
  tagOf,
  unescaped,
  wholeLength,
  utf8,
  util
} = parts;

// -- path -----------------------------------------------------------------------------------------
const text = (name, value) => {
  if (typeof value !== 'string') throw mustBe(name, 'of type string', value);
  return value;
};
function paths(sep, delimiter) {
  const cut = sep === '/' ? /\// : /[/\\]/,
    isCut = c => cut.test(c);
  const ROOT = sep === '/' ? /^\/?/ : /^(?:[/\\]{2}[^/\\]+[/\\]+[^/\\]+|[a-z]:)?[/\\]?/i;
  const rootOf = path => ROOT.exec(path)[0];
  // Where the last segment begins, and where it ends before any trailing separators.
  function lastSegment(path) {
    const first = rootOf(path).length;
    let end = path.length;
    while (end > first && isCut(path[end - 1])) end--;
    let start = end;
    while (start > first && !isCut(path[start - 1])) start--;
    return [start, end];
  }
  const bare = path => {
    let end = path.length;
    while (end > 1 && isCut(path[end - 1])) end--;
    return path.slice(0, end);
  };
  const path = {
    sep,
    delimiter,
    normalize(input) {
      const root = rootOf(text('path', input)),
        out = [];
      for (const part of input.slice(root.length).split(cut)) {
        if (part === '..' && out.length && out.at(-1) !== '..') out.pop();
        else if (part === '..' ? !isCut(root.at(-1) ?? '') : part && part !== '.') out.push(part);
      }
      const inner = out.join(sep) || (isCut(root.at(-1) ?? '') ? '' : '.');
      return root.replaceAll('/', sep) + inner + (inner && isCut(input.at(-1) ?? '') ? sep : '');
    },
    join: (...paths) =>
      path.normalize(
        paths
          .map(part => text('path', part))
          .filter(Boolean)
          .join(sep) || '.'
      ),
    isAbsolute: input => isCut(rootOf(text('path', input)).at(-1) ?? ''),
    resolve(...paths) {
      let resolved = '';
      for (const part of paths.map((value, i) => text('paths[' + i + ']', value)).reverse()) {
        if (part && !path.isAbsolute(resolved)) resolved = resolved ? part + sep + resolved : part;
      }
      if (!path.isAbsolute(resolved))
        resolved = parts.ask('cwd') + (resolved ? sep + resolved : '');
      const whole = path.normalize(resolved);
      return whole.length > rootOf(whole).length ? bare(whole) : whole;
    },
    basename(input, end) {
      const name = text('path', input).slice(...lastSegment(input));
      if (end === undefined) return name;
      if (text('suffix', end) === input) return '';
      return name.endsWith(end) && name !== end ? name.slice(0, name.length - end.length) : name;
    },
    dirname(input) {
      const root = rootOf(text('path', input)),
        [start, end] = lastSegment(input);
      if (start === end || start === root.length) return root || '.';
      return start === 2 && root === '/' ? '//' : input.slice(0, start - 1);
    },
    extname(input) {
      const name = path.basename(input),
        dot = name.lastIndexOf('.');
      return dot < 1 || name === '..' ? '' : name.slice(dot);
    },
    parse(input) {
      const root = rootOf(text('path', input)),
        [start, end] = lastSegment(input),
        base = input.slice(start, end),
        ext = path.extname(input),
        dir = base && start > root.length ? input.slice(0, start - 1) : root;
      return { root, dir, base, ext, name: base.slice(0, base.length - ext.length) };
    },
    format(pathObject) {
      if (pathObject === null || typeof pathObject !== 'object')
        throw mustBe('pathObject', 'of type object', pathObject);
      const dir = pathObject.dir || pathObject.root,
        base =
          pathObject.base ||
          (pathObject.name ?? '') +
            (pathObject.ext ? (pathObject.ext[0] === '.' ? '' : '.') + pathObject.ext : '');
      return !dir ? base : dir === pathObject.root ? dir + base : dir + sep + base;
    },
    relative(from, to) {
      const [a, b] = [path.resolve(text('from', from)), path.resolve(text('to', to))].map(whole =>
        whole.split(cut).filter(Boolean)
      );
      let same = 0;
      while (same < a.length && same < b.length && a[same] === b[same]) same++;
      return [...a.slice(same).map(() => '..'), ...b.slice(same)].join(sep);
    },
    toNamespacedPath: input => input,
    matchesGlob(input, pattern) {
      const source = pattern
        .replace(/[.+^$()|\\]/g, '\\$&')
        .replace(/\*\*\/?|\*|\?|\{[^}]*\}/g, mark =>
          mark.startsWith('**')
            ? '(?:.*)'
            : mark === '*'
              ? '[^/]*'
              : mark === '?'
                ? '[^/]'
                : '(?:' + mark.slice(1, -1).replaceAll(',', '|') + ')'
        );
      return new RegExp('^' + source + '$').test(input);
    }
  };
  return path;
}
const path = paths('/', ':'),
  win32 = paths('\\', ';');
for (const kind of [path, win32]) Object.assign(kind, { posix: path, win32 });

// -- querystring --------------------------------------------------------------------------------------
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
