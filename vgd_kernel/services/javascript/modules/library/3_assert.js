// The module assert, and the list of all these modules.

class AssertionError extends Error {
  constructor(options) {
    super(options.message);
    Object.assign(this, {
      generatedMessage: Boolean(options.generated),
      code: 'ERR_ASSERTION',
      actual: options.actual,
      expected: options.expected,
      operator: options.operator
    });
    Object.defineProperty(this, 'name', {
      value: 'AssertionError',
      configurable: true,
      writable: true
    });
  }
  toString() {
    return this.name + ' [' + this.code + ']: ' + this.message;
  }
}
const lines = value =>
  inspect(value, { depth: 1000, compact: false, sorted: true, breakLength: Infinity }).split('\n');
// A line diff, based on the longest common subsequence.
function difference(a, b) {
  const most = Array.from({ length: a.length + 1 }, () => new Array(b.length + 1).fill(0)),
    out = [];
  for (let i = a.length - 1; i >= 0; i--)
    for (let j = b.length - 1; j >= 0; j--)
      most[i][j] =
        a[i] === b[j] ? most[i + 1][j + 1] + 1 : Math.max(most[i + 1][j], most[i][j + 1]);
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    if (i < a.length && j < b.length && a[i] === b[j]) {
      out.push('  ' + a[i++]);
      j++;
    } else if (i < a.length && (j === b.length || most[i + 1][j] >= most[i][j + 1]))
      out.push('+ ' + a[i++]);
    else out.push('- ' + b[j++]);
  }
  return out.join('\n');
}
const HEADS = {
  strictEqual: 'Expected values to be strictly equal:',
  deepStrictEqual: 'Expected values to be strictly deep-equal:',
  deepEqual: 'Expected values to be loosely deep-equal:'
};
function defaultMessage(operator, actual, expected) {
  const simple = value =>
    value === null || (typeof value !== 'object' && typeof value !== 'function');
  switch (operator) {
    case 'strictEqual':
      if (simple(actual) && simple(expected))
        return HEADS.strictEqual + '\n\n' + inspect(actual) + ' !== ' + inspect(expected) + '\n'; // falls through
    case 'deepStrictEqual':
      return (
        HEADS[operator] +
        '\n+ actual - expected\n\n' +
        difference(lines(actual), lines(expected)) +
        '\n'
      );
    case 'deepEqual':
      return (
        HEADS.deepEqual +
        '\n\n' +
        lines(actual).join('\n') +
        '\n\nshould loosely deep-equal\n\n' +
        lines(expected).join('\n')
      );
    case 'notStrictEqual':
      return simple(actual)
        ? 'Expected "actual" to be strictly unequal to: ' + inspect(actual)
        : 'Expected "actual" not to be reference-equal to "expected":\n\n' +
            lines(actual).join('\n') +
            '\n';
    case 'notDeepStrictEqual':
      return (
        'Expected "actual" not to be strictly deep-equal to:' +
        (simple(actual) ? ' ' + inspect(actual) : '\n\n' + lines(actual).join('\n') + '\n')
      );
    case 'notDeepEqual':
      return (
        'Expected "actual" not to be loosely deep-equal to:\n\n' + lines(actual).join('\n') + '\n'
      );
    default:
      return inspect(actual) + ' ' + operator + ' ' + inspect(expected);
  }
}
function claim(good, actual, expected, operator, message) {
  if (good) return;
  if (isError(message)) throw message;
  throw new AssertionError({
    message: message ?? defaultMessage(operator, actual, expected),
    generated: message === undefined,
    actual,
    expected,
    operator
  });
}
const same = (a, b) => a == b || (a !== a && b !== b);
function matches(error, expected, operator, message) {
  if (expected === undefined) return;
  if (isRegExp(expected))
    return claim(
      expected.test(String(error)),
      error,
      expected,
      operator,
      message ??
        'The input did not match the regular expression ' +
          inspect(expected) +
          '. Input:\n\n' +
          inspect(String(error)) +
          '\n'
    );
  if (typeof expected === 'object')
    return Object.keys(expected).forEach(key =>
      claim(
        isRegExp(expected[key]) && typeof error[key] === 'string'
          ? expected[key].test(error[key])
          : equal(error[key], expected[key]),
        error,
        expected,
        operator,
        message
      )
    );
  if (expected.prototype !== undefined && error instanceof expected) return;
  if (expected === Error || Error.isPrototypeOf(expected) || /Error$/.test(expected.name))
    return claim(
      error?.name === expected.name,
      error,
      expected,
      operator,
      message ??
        'The error is expected to be an instance of "' +
          expected.name +
          '". Received "' +
          (error?.name ?? inspect(error)) +
          '"\n\nError message:\n\n' +
          error?.message
    );
  claim(
    expected.call({}, error) === true,
    error,
    expected,
    operator,
    message ??
      'The ' +
        (expected.name ? '"' + expected.name + '" ' : '') +
        'validation function is expected to return "true". Received false'
  );
}
const thrown = call => {
  try {
    call();
  } catch (error) {
    return [error];
  }
  return null;
};
const rejected = async promiseOrFn => {
  try {
    await (typeof promiseOrFn === 'function' ? promiseOrFn() : promiseOrFn);
  } catch (error) {
    return [error];
  }
  return null;
};
const missingMessage = (expected, message, what) =>
  typeof expected === 'string' && message === undefined
    ? [undefined, expected]
    : [expected, message === undefined ? undefined : what + ': ' + message];
const ok = (value, message) => {
  if (!value)
    claim(
      false,
      value,
      true,
      '==',
      message ?? 'The expression evaluated to a falsy value:\n\n  assert(' + inspect(value) + ')\n'
    );
};
const assert = (value, message) => ok(value, message);
const caught = (outcome, expected, message, operator, what) => {
  if (outcome === null)
    claim(
      false,
      undefined,
      expected,
      operator,
      'Missing expected ' +
        what +
        (typeof expected === 'function' && expected.name ? ' (' + expected.name + ')' : '') +
        ((message ?? (typeof expected === 'string' ? expected : undefined))
          ? ': ' + (message ?? expected)
          : '.')
    );
  else
    matches(
      outcome[0],
      ...(typeof expected === 'string' ? [undefined] : [expected]),
      operator,
      message
    );
};
const unwanted = (outcome, message, operator, what) => {
  if (outcome !== null)
    claim(
      false,
      outcome[0],
      undefined,
      operator,
      'Got unwanted ' +
        what +
        (message ? ': ' + message : '.') +
        '\nActual message: "' +
        outcome[0]?.message +
        '"'
    );
};
Object.assign(assert, {
  AssertionError,
  ok,
  fail: message => claim(false, undefined, undefined, 'fail', message ?? 'Failed'),
  equal: (a, b, m) => claim(same(a, b), a, b, '==', m),
  notEqual: (a, b, m) => claim(!same(a, b), a, b, '!=', m),
  strictEqual: (a, b, m) => claim(Object.is(a, b), a, b, 'strictEqual', m),
  notStrictEqual: (a, b, m) => claim(!Object.is(a, b), a, b, 'notStrictEqual', m),
  deepEqual: (a, b, m) => claim(equal(a, b, false), a, b, 'deepEqual', m),
  notDeepEqual: (a, b, m) => claim(!equal(a, b, false), a, b, 'notDeepEqual', m),
  deepStrictEqual: (a, b, m) => claim(equal(a, b), a, b, 'deepStrictEqual', m),
  notDeepStrictEqual: (a, b, m) => claim(!equal(a, b), a, b, 'notDeepStrictEqual', m),
  match: (string, pattern, m) =>
    claim(
      pattern.test(string),
      string,
      pattern,
      'match',
      m ??
        'The input did not match the regular expression ' +
          inspect(pattern) +
          '. Input:\n\n' +
          inspect(string) +
          '\n'
    ),
  doesNotMatch: (string, pattern, m) =>
    claim(
      !pattern.test(string),
      string,
      pattern,
      'doesNotMatch',
      m ??
        'The input was expected to not match the regular expression ' +
          inspect(pattern) +
          '. Input:\n\n' +
          inspect(string) +
          '\n'
    ),
  ifError: error => {
    if (error !== null && error !== undefined)
      claim(
        false,
        error,
        null,
        'ifError',
        'ifError got unwanted exception: ' + (error.message ?? inspect(error))
      );
  },
  throws: (call, expected, message) =>
    caught(thrown(call), expected, message, 'throws', 'exception'),
  doesNotThrow: (call, expected, message) =>
    unwanted(
      thrown(call),
      typeof expected === 'string' ? expected : message,
      'doesNotThrow',
      'exception'
    ),
  rejects: async (promiseOrFn, expected, message) =>
    caught(await rejected(promiseOrFn), expected, message, 'rejects', 'rejection'),
  doesNotReject: async (promiseOrFn, expected, message) =>
    unwanted(
      await rejected(promiseOrFn),
      typeof expected === 'string' ? expected : message,
      'doesNotReject',
      'rejection'
    )
});
const strict = Object.assign((value, message) => ok(value, message), assert, {
  equal: assert.strictEqual,
  notEqual: assert.notStrictEqual,
  deepEqual: assert.deepStrictEqual,
  notDeepEqual: assert.notDeepStrictEqual
});
assert.strict = strict.strict = strict;

return {
  path,
  'path/posix': path,
  'path/win32': win32,
  querystring,
  events: EventEmitter,
  string_decoder: { StringDecoder },
  assert,
  'assert/strict': strict,
  'util/types': util.types
};
