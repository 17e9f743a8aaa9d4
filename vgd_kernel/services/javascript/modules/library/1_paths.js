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
    normalize(given) {
      const root = rootOf(text('path', given)),
        out = [];
      for (const part of given.slice(root.length).split(cut)) {
        if (part === '..' && out.length && out.at(-1) !== '..') out.pop();
        else if (part === '..' ? !isCut(root.at(-1) ?? '') : part && part !== '.') out.push(part);
      }
      const inner = out.join(sep) || (isCut(root.at(-1) ?? '') ? '' : '.');
      return root.replaceAll('/', sep) + inner + (inner && isCut(given.at(-1) ?? '') ? sep : '');
    },
    join: (...given) =>
      path.normalize(
        given
          .map(part => text('path', part))
          .filter(Boolean)
          .join(sep) || '.'
      ),
    isAbsolute: given => isCut(rootOf(text('path', given)).at(-1) ?? ''),
    resolve(...given) {
      let found = '';
      for (const part of given.map((value, i) => text('paths[' + i + ']', value)).reverse()) {
        if (part && !path.isAbsolute(found)) found = found ? part + sep + found : part;
      }
      if (!path.isAbsolute(found)) found = parts.ask('cwd') + (found ? sep + found : '');
      const whole = path.normalize(found);
      return whole.length > rootOf(whole).length ? bare(whole) : whole;
    },
    basename(given, end) {
      const name = text('path', given).slice(...lastSegment(given));
      if (end === undefined) return name;
      if (text('suffix', end) === given) return '';
      return name.endsWith(end) && name !== end ? name.slice(0, name.length - end.length) : name;
    },
    dirname(given) {
      const root = rootOf(text('path', given)),
        [start, end] = lastSegment(given);
      if (start === end || start === root.length) return root || '.';
      return start === 2 && root === '/' ? '//' : given.slice(0, start - 1);
    },
    extname(given) {
      const name = path.basename(given),
        dot = name.lastIndexOf('.');
      return dot < 1 || name === '..' ? '' : name.slice(dot);
    },
    parse(given) {
      const root = rootOf(text('path', given)),
        [start, end] = lastSegment(given),
        base = given.slice(start, end),
        ext = path.extname(given),
        dir = base && start > root.length ? given.slice(0, start - 1) : root;
      return { root, dir, base, ext, name: base.slice(0, base.length - ext.length) };
    },
    format(given) {
      if (given === null || typeof given !== 'object')
        throw mustBe('pathObject', 'of type object', given);
      const dir = given.dir || given.root,
        base =
          given.base ||
          (given.name ?? '') + (given.ext ? (given.ext[0] === '.' ? '' : '.') + given.ext : '');
      return !dir ? base : dir === given.root ? dir + base : dir + sep + base;
    },
    relative(from, to) {
      const [a, b] = [path.resolve(text('from', from)), path.resolve(text('to', to))].map(whole =>
        whole.split(cut).filter(Boolean)
      );
      let same = 0;
      while (same < a.length && same < b.length && a[same] === b[same]) same++;
      return [...a.slice(same).map(() => '..'), ...b.slice(same)].join(sep);
    },
    toNamespacedPath: given => given,
    matchesGlob(given, pattern) {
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
      return new RegExp('^' + source + '$').test(given);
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
    given,
    between,
    equals,
    { maxKeys = 1000, decodeURIComponent: decode = querystring.unescape } = {}
  ) {
    const out = Object.create(null);
    if (typeof given !== 'string') return out;
    const pairs = given.split(between || '&').filter(Boolean);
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
