// `URL` and `URLSearchParams` for function nodes in an isolate, with the same errors and `inspect`
// output as in Node.js.
import * as standard from 'whatwg-url';

const { URLSearchParams } = standard;
const CUSTOM = Symbol.for('nodejs.util.inspect.custom');
const SHOWN =
  'href origin protocol username password host hostname port pathname search searchParams hash';

class URL extends standard.URL {
  constructor(...given) {
    try {
      super(...given);
    } catch {
      const input = String(given[0]);
      throw Object.assign(new TypeError('Invalid URL'), { code: 'ERR_INVALID_URL', input });
    }
  }

  [CUSTOM](depth, options, inspect) {
    return `URL ${inspect(Object.fromEntries(SHOWN.split(' ').map(key => [key, this[key]])))}`;
  }
}
Object.defineProperty(URL, 'name', { value: 'URL' });
Object.defineProperty(URL, Symbol.hasInstance, { value: each => each instanceof standard.URL });
Object.defineProperty(URLSearchParams.prototype, CUSTOM, {
  value(depth, options, inspect) {
    const pairs = Array.from(this, pair => pair.map(text => inspect(text)).join(' => '));
    return `URLSearchParams {${pairs.length ? ` ${pairs.join(', ')} ` : ''}}`;
  }
});

Object.assign(globalThis.__parts, { URL, URLSearchParams });
